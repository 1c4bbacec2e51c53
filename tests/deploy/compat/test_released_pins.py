"""What a release left in an application's database through the upgrade of coordinator and guard.

The tests of one release and server share a deployment, and go through its steps in order.
"""

import contextlib
import threading
from concurrent.futures import ThreadPoolExecutor
from types import SimpleNamespace

import psycopg2
import pymysql
import pytest

import release
from fixtures import folder_of
from leasectl import NO, YES
from place import Place
from rolling import released_deployment
from settlers import CHANGED, CLIENTS, PAYOUT, Settler

pytestmark = pytest.mark.early

TABLES = [
    "CREATE TABLE contract (id int PRIMARY KEY, rate int)",
    "CREATE TABLE share (id int PRIMARY KEY, contract_id int, FOREIGN KEY (contract_id) REFERENCES contract (id))",
    "INSERT INTO contract VALUES " + ", ".join(f"({number}, 70)" for number in range(20)),
    PAYOUT,
]
GUARD = ("guard", "add", "contract", "--type", "contract", "--columns", "rate", "--child", "share")
# For each run that crashes under the release: its client, the client that continues it, and whether it has a watch.
CRASHES = {f"{client}-watched": (client, client, True) for client in CLIENTS}
CRASHES |= {"java-to-leasectl": ("java", "leasectl", False), "java-to-python": ("java", "python", False)}
CRASHES |= {"python-to-java": ("python", "java", False)} | {f"{one}-edited": (one, one, True) for one in CLIENTS}
SERVERS = ("postgresql", "mariadb", "mysql")
VERSIONS = ("0.3.0", "0.4.0", "0.5.0", "0.6.0", "0.7.0", "0.8.0", "0.9.0")
SITES = [f"{version}-{server}" for version in VERSIONS for server in SERVERS]


def basis_of(name):
    number = list(CRASHES).index(name)
    watch = f"SELECT id, rate, NULL FROM contract WHERE id = {number + 10}"
    return {"resource": f"contract/{number}", "watch": watch if CRASHES[name][2] else ""}


@pytest.fixture(scope="module", params=SITES)
def site(request, postgres, kafka, build):
    version, flavor = request.param.split("-")
    server = postgres if flavor == "postgresql" else request.getfixturevalue(f"{flavor}_server")
    database = server.create_database()
    request.addfinalizer(database.drop)
    for statement in TABLES:
        database.query(statement)
    place = Place(postgres, kafka, build, folder_of(request, build))
    with released_deployment(place, release.VERSIONS[version]) as rolling:
        old, new = Settler(rolling.old, database, rolling.released), Settler(rolling.new, database)
        old.ctl(*GUARD).check(YES)
        with ThreadPoolExecutor(3) as pool:
            statuses = pool.map(lambda name: old.settle(CRASHES[name][0], name, 1, "crash", **basis_of(name)), CRASHES)
        assert set(statuses) == {137, -9} and all(old.paid(name) == [1] for name in CRASHES)
        rolling.upgrade()
        yield SimpleNamespace(old=old, new=new, database=database, version=version)


@pytest.mark.parametrize("client", CLIENTS)
def test_current_clients__work_on_the_released_guard_or_ask_for_its_upgrade(site, client, capsys):
    if site.version == "0.3.0":
        assert site.new.settle(client, f"{client}-on-old", 1, resource="contract/19") != YES
        assert "[record_outdated]" in capsys.readouterr().out and site.new.paid(f"{client}-on-old") == []
        site.new.ctl("guard", "check").check(NO if site.new.is_mysql else YES)
        return
    assert site.new.settle(client, f"{client}-on-old", 1, resource="contract/19") == YES
    assert site.new.paid(f"{client}-on-old") == [1]
    site.new.ctl("guard", "check").check(YES)


def test_live_pin__admits_no_edit_while_the_guard_is_upgraded(site, tmp_path):
    def edit_until_the_end():
        codes = set()
        with contextlib.closing(site.database.connect()) as editor:
            while not is_upgraded.is_set():
                with pytest.raises((psycopg2.Error, pymysql.Error)) as refused:
                    editor.cursor().execute("INSERT INTO share VALUES (1, 19)")
                codes.add(getattr(refused.value, "pgcode", None) or refused.value.args[0])
        return codes

    pay = site.old.shell("BEGIN; $LEASEHOLD_VERIFY; INSERT INTO payout VALUES ('live', 1, $LEASEHOLD_FENCE); COMMIT")
    script = f"echo; until [ -e {tmp_path}/go ]; do sleep .05; done; {pay}"
    run = site.old.ctl.start("run", "settlement/live", "--once", "--resource=contract/19", "--", "sh", "-ec", script)
    is_upgraded = threading.Event()
    with run, ThreadPoolExecutor() as pool:
        try:
            assert run.stdout.readline() == b"\n"
            editing = pool.submit(edit_until_the_end)
            for step in (GUARD, ("guard", "fence", "payout")):
                site.new.ctl(*step, *["--beside-runs"] * site.new.is_mysql).check(YES)
            if not site.new.is_mysql:  # as a migration tool upgrades it
                site.database.query(site.new.ctl(*GUARD, "--print-sql").check(YES).out)
        finally:
            is_upgraded.set()
            codes = editing.result()
            (tmp_path / "go").touch()
        assert (run.wait(120), site.new.paid("live")) == (YES, [1]), run.stderr.read()
    assert codes in ({"LE010"}, {1644})
    site.new.ctl("guard", "check").check(YES)


@pytest.mark.parametrize("name", CRASHES)
def test_crashed_run__continues_under_the_current_client_unless_it_was_edited(site, name):
    is_edited = name.endswith("edited")
    if is_edited:
        site.database.query(f"UPDATE contract SET rate = 60 WHERE id = {list(CRASHES).index(name) + 10}")
    status = site.new.settle(CRASHES[name][1], name, 2, **basis_of(name))
    assert (status, site.new.paid(name)) == ((CHANGED, [1]) if is_edited else (YES, [1, 2]))


@pytest.mark.parametrize("client", CLIENTS)
def test_clients__work_on_the_upgraded_guard_and_its_fenced_table(site, client):
    settler = site.old if release.VERSIONS[site.version] == release.LATEST else site.new
    assert settler.settle(client, f"{client}-on-new", 1, resource="contract/*") == YES
    assert site.new.paid(f"{client}-on-new") == [1]
