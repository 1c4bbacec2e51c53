"""Django's and Flyway's own migrations over a guarded table, forward, back and forward again, with no repair."""

import contextlib
import json
import pathlib
import subprocess
import uuid

import psycopg2
import psycopg2.extensions
import pytest

from applications import python

POM = pathlib.Path(__file__).resolve().parents[2] / "support/flyway/pom.xml"
DJANGO_STEPS = {
    "0001_tables": """
        m.CreateModel("Deal", [("id", f.AutoField(primary_key=True)), ("rate", f.IntegerField()),
                               ("code", f.CharField(max_length=5)), ("memo", f.TextField(null=True))]),
        m.CreateModel("Cut", [("id", f.AutoField(primary_key=True)), ("deal", f.ForeignKey("shop.Deal", f.CASCADE)),
                              ("note", f.TextField(null=True))])""",
    "0002_guard": """
        m.RunSQL("SELECT lease.add_guard('shop_deal', 'deal', '{rate,code}', '{shop_cut}')", m.RunSQL.noop),
        m.RunSQL("INSERT INTO shop_deal VALUES (1, 70, 'a'); INSERT INTO shop_cut VALUES (1, 1)", m.RunSQL.noop)""",
    "0003_changes": """
        m.AddField("Deal", "is_paid", f.BooleanField(default=False)),
        m.AlterField("Deal", "code", f.CharField(max_length=20)),
        m.AlterField("Deal", "id", f.BigAutoField(primary_key=True)),
        m.AlterField("Deal", "rate", f.DecimalField(max_digits=5, decimal_places=2)),
        m.RemoveField("Deal", "memo"),
        m.RemoveField("Cut", "note")""",
}
FLYWAY_TABLES = """
CREATE TABLE shop_deal (id int PRIMARY KEY, rate int, code varchar(5), memo text);
CREATE TABLE shop_cut (id int PRIMARY KEY, deal_id int);
INSERT INTO shop_deal VALUES (1, 70, 'a'); INSERT INTO shop_cut VALUES (1, 1);
"""
FLYWAY_CHANGES = """
ALTER TABLE shop_deal ADD is_paid boolean NOT NULL DEFAULT false, ALTER code TYPE varchar(20),
  ALTER id TYPE bigint, DROP memo;
UPDATE shop_deal SET rate = 71;
"""


@pytest.fixture(name="database")
def fixture_database(postgres):
    database = postgres.create_database("lease_app")
    yield database
    database.drop()


def run(*words, **options):
    done = subprocess.run(list(map(str, words)), capture_output=True, text=True, timeout=600, check=False, **options)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def assert_protects(database, fence):
    pin = (fence, str(uuid.uuid4()))
    assert database.query("TABLE lease.guard_findings") == []
    database.query("SELECT lease_guard.open_pin(%s, %s, 'settlement/r', 'a', 600000)", pin)
    assert database.value("""SELECT outcome FROM lease_guard.pin_rows(%s, %s, 'deal', '["1"]')""", pin) == "pinned"
    for edit in ("UPDATE shop_deal SET code = 'longer than five'", "DELETE FROM shop_cut"):
        with contextlib.closing(database.connect()) as connection, pytest.raises(psycopg2.Error) as refused:
            connection.cursor().execute(edit)
        assert refused.value.pgcode == "LE010"
    assert database.value("SELECT outcome FROM lease_guard.close_pin(%s, %s)", pin) == "unchanged"


def test_django_migrates_and_flushes_a_guarded_table(database, build, tmp_path):
    database.query(pathlib.Path(build, "sql/guard.sql").read_text(encoding="utf-8"))
    login = psycopg2.extensions.parse_dsn(database.conninfo)
    default = {"ENGINE": "django.db.backends.postgresql", "NAME": login.pop("dbname"), "OPTIONS": login}
    (tmp_path / "settings.py").write_text(f"INSTALLED_APPS = ['shop']\nDATABASES = {json.dumps({'default': default})}")
    (tmp_path / "shop/migrations").mkdir(parents=True)
    (tmp_path / "shop/migrations/__init__.py").touch()
    (tmp_path / "shop/models.py").write_text(
        "from django.db.models import Model\nclass Deal(Model): pass\nclass Cut(Model): pass"
    )
    earlier = []
    for name, operations in DJANGO_STEPS.items():
        (tmp_path / f"shop/migrations/{name}.py").write_text(
            "from django.db import migrations as m, models as f\n"
            f"class Migration(m.Migration):\n    dependencies = {earlier}\n    operations = [{operations}]"
        )
        earlier = [("shop", name)]
    for fence in (1, 2):
        run(*python(), "-m", "django", "migrate", "--settings=settings", cwd=tmp_path)
        assert_protects(database, fence)
        for command in (("flush", "--no-input"), ("migrate", "shop", "zero")):
            run(*python(), "-m", "django", *command, "--settings=settings", cwd=tmp_path)


def test_flyway_applies_the_printed_guard_and_repeats_it_after_a_clean(database, build, tmp_path):
    add = ("guard", "add", "shop_deal", "--type", "deal", "--columns", "rate,code", "--child", "shop_cut(deal_id)")
    guard = run(
        pathlib.Path(build, "coordinator/cli/leasectl"), *add, "--app-database", database.conninfo, "--print-sql"
    )
    for number, text in enumerate((FLYWAY_TABLES, guard, FLYWAY_CHANGES), 1):
        (tmp_path / f"V{number}__step.sql").write_text(text, encoding="utf-8")
    login = psycopg2.extensions.parse_dsn(database.conninfo)
    settings = {
        "lease.url": f"jdbc:postgresql://{login['host']}:{login['port']}/{login['dbname']}",
        "lease.user": login["user"],
        "lease.password": login.get("password", ""),
        "lease.folder": tmp_path,
        "lease.schema": "public",
        "flyway.cleanDisabled": "false",
    }
    for fence in (1, 2):
        run(
            "mvn",
            "-B",
            "-q",
            "-f",
            POM,
            "flyway:clean",
            "flyway:migrate",
            *(f"-D{key}={value}" for key, value in settings.items()),
        )
        assert_protects(database, fence)
