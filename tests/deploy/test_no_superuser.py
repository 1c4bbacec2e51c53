"""Installing and restoring on PostgreSQL 17 without a superuser."""

import contextlib

import psycopg2
import pytest

from leasectl import CONFIGURATION, small_topics
from managed_postgres import managed_postgres
from place import Place
from processes import run
from stage import Stage

CONTRACTS = """
    CREATE TABLE contract (id int PRIMARY KEY, rate int);
    INSERT INTO contract VALUES (1, 10), (2, 20);
    SELECT lease.guard_table('contract', 'contract', ARRAY['rate']);
    CREATE TABLE deal (id int PRIMARY KEY, rate int);
    CREATE TABLE deal_part (id int PRIMARY KEY, deal int REFERENCES deal);
    CREATE TABLE deal_share (part int REFERENCES deal_part);
    SELECT lease.add_guard('deal', 'deal', '{rate}', '{deal_part,deal_share}');
    INSERT INTO deal VALUES (1); INSERT INTO deal_part VALUES (1, 1); INSERT INTO deal_share VALUES (1);
    SELECT lease.allow_edits('contract')"""


def start(stage, row):
    data = {"holder": "a", "resources": [f"contract/{row}"], "ttl_ms": 600000}
    return stage.ask("settlement", "start", f"run-{row}", data)


def test_an_administrator_migrates_and_guards_a_table(managed_place):
    place = managed_place
    assert place.database.value("SHOW is_superuser") == "off"
    place.ctl("migrate")
    place.database.query(CONTRACTS)
    assert start(Stage(small_topics(place, 1)), 1)["outcome"] == "granted"


def test_migrate_uses_roles_that_the_administrator_created_earlier(managed_place):
    for role in ("lease_owner", "lease_stamper", "lease_editor", "lease_coordinator"):
        managed_place.database.query(f"CREATE ROLE {role}")
    managed_place.ctl("migrate")
    managed_place.database.query(CONTRACTS)
    assert managed_place.database.query("SELECT * FROM lease.guard_findings WHERE NOT is_advice") == []


PRIVILEGES = """
    SELECT nspname::text, nspowner::regrole::text, unnest(coalesce(nspacl, acldefault('n', nspowner)))::text
      FROM pg_namespace WHERE nspname !~ '^pg_'
    UNION ALL
    SELECT oid::regprocedure::text, proowner::regrole::text, unnest(coalesce(proacl, acldefault('f', proowner)))::text
      FROM pg_proc WHERE pronamespace::regnamespace::text LIKE 'lease%' ORDER BY 1, 3"""


@pytest.mark.parametrize("is_new_server", [False, True])
def test_an_administrator_dumps_and_restores(managed_place, folder, is_new_server):
    old, dump = managed_place, str(folder / "lease.dump")
    old.ctl("migrate")
    old.database.query(CONTRACTS + "; CREATE SCHEMA application")
    stage = Stage(small_topics(old, 1))
    start(stage, 1)
    run([f"{old.postgres.programs}/pg_dump", "--format=custom", "--file", dump, old.database.conninfo])
    lost = start(stage, 2)
    assert stage.coordinator.stop()

    with contextlib.ExitStack() as stack:
        server = stack.enter_context(managed_postgres()) if is_new_server else old.postgres
        new = Place(server, old.kafka, old.build, folder / "restored", prefix=old.prefix)
        stack.callback(new.end)
        new.ctl("restore", "prepare")
        new.ctl("restore", "finish", ok=(CONFIGURATION,))
        run([f"{server.programs}/pg_restore", "--exit-on-error", "--dbname", new.database.conninfo, dump])
        early = new.coordinator().start(wait=False)
        assert early.child.wait() == CONFIGURATION and "leasectl restore finish" in early.log_text()
        new.ctl("restore", "finish")
        assert new.database.query(PRIVILEGES) == old.database.query(PRIVILEGES)
        assert new.database.query("SELECT * FROM lease.guard_findings WHERE NOT is_advice") == []
        new.ctl("jump", "--actor", "operator", "--reason", "restored")
        new.coordinator().start()
        new.wait_idle()
        assert new.database.value("SELECT lease_fence FROM contract WHERE id = 2") > lost["fence"]
        with pytest.raises(psycopg2.Error) as raised:
            new.database.query("UPDATE contract SET rate = 11 WHERE id = 1")
        assert raised.value.pgcode == "LE010"
