# ctest: LABEL clients,slow TIMEOUT 1200 TAKES 60
"""The programs of the job pages, each called twice."""

from pathlib import Path

import pytest

from applications import python
from frameworks import stack_of, url_of
from java_client import JAVA, ROOT
from kafka import JVM_QUICK
from maven import snippets
from processes import run
from royalties import fill
from shops import shop_on
from spring_builds import compile_java, join, libraries, starter

CONTRACTS = 250
MODELS = """
from django.db import models

class Contract(models.Model):
    rate = models.IntegerField()

    class Meta:
        db_table = "contract"

class Payout(models.Model):
    period, contract_id, rate = models.TextField(), models.IntegerField(), models.IntegerField()

    class Meta:
        db_table = "payout"
"""
TABLES = """
import os, sqlalchemy.ext.automap

engine = sqlalchemy.create_engine(os.environ["SHOP_URL"])
connect = engine.raw_connection
base = sqlalchemy.ext.automap.automap_base()
base.prepare(autoload_with=engine)
Contract, Payout = base.classes.contract, base.classes.payout
"""
SPRING = """beans.factory.annotation context.annotation jdbc.core scheduling.annotation stereotype transaction
batch.core.job batch.core.job.builder batch.core.job.parameters batch.core.launch batch.core.repository batch.core.step
batch.core.step.builder batch.infrastructure.item"""
IMPORTS = ["java.util", "javax.sql", "leasehold", "leasehold.spring", "static shop.Guided"]
IMPORTS += [f"org.springframework.{name}" for name in SPRING.split()]


@pytest.fixture(scope="module")
def shop(request, place):
    with shop_on("any_mysql", request) as shop:
        shop.query("DROP TABLE payout")
        shop.query("CREATE TABLE payout (id serial PRIMARY KEY, period varchar(20), contract_id int, rate int)")
        yield fill(shop, place, CONTRACTS)


def paid(shop):
    rows = shop.query("SELECT count(*), count(DISTINCT contract_id) FROM payout GROUP BY period")
    shop.query("DELETE FROM payout")
    return rows


def test_python(place, shop, tmp_path):
    (tmp_path / "shop").mkdir()
    (tmp_path / "shop/models.py").write_text(MODELS)
    (tmp_path / "shop/tables.py").write_text(TABLES)
    with stack_of(shop, "django") as stack:
        settings = f"DATABASES={{'default': {stack.connection.settings_dict!r}}}, INSTALLED_APPS=['shop']"
    setup = f"import django.conf; django.conf.settings.configure({settings}); django.setup()\n"
    environment = place.environment() | {"SHOP_URL": url_of(shop, "mysql+pymysql").render_as_string(False)}
    for month, program in enumerate(
        [setup + snippets("job-django.md", "python")[0], *snippets("job-python.md", "python")]
    ):
        calls = f"\nprint(settle('{month}').name, settle('{month}').name)"
        assert "FINISHED ALREADY_FINISHED" in run([*python(), "-c", program + calls], env=environment, cwd=tmp_path)
    assert paid(shop) == [(CONTRACTS, CONTRACTS)] * 3


def test_java(place, shop, tmp_path):
    spring, batch, plain = (snippets(f"job-{page}.md", "java")[0] for page in ("spring", "spring-batch", "java"))
    imports = "".join(f"import {name}.*;" for name in IMPORTS)
    (tmp_path / "Pages.java").write_text(f"package shop; {imports} {spring} {batch} class Plain {{ {plain} }}")
    classpath = starter() + libraries(4)
    classes = compile_java("guides", [Path(__file__).parent / "guides/Guided.java", tmp_path / "Pages.java"], classpath)
    settings = [f"--spring.datasource.url={shop.jdbc_url}", "--spring.batch.job.enabled=false"]
    settings += ["--spring.batch.jdbc.initialize-schema=always", "--logging.level.root=WARN"]
    said = run(
        [*JAVA, *JVM_QUICK, "-cp", join([classes, *classpath]), "shop.Guided", *settings], env=place.environment()
    )
    assert "plain FINISHED" in said and "plain ALREADY_FINISHED" in said and "WARN leasehold" not in said
    assert paid(shop) == [(CONTRACTS, CONTRACTS)] * 3


def test_pages__have_at_most_800_words():
    assert max(len(page.read_text(encoding="utf-8").split()) for page in ROOT.glob("docs/job-*.md")) <= 800
