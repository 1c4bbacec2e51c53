"""Logical replication from a guarded database into a copy of its schema."""

import contextlib
import subprocess

import pytest

import label
import rules
from contracts import run_over
from leasectl import DATA, YES
from mysql_guard import leasectl_for
from postgres import Postgres, program_folder
from system import temporary_folder
from test_registration import dump


@pytest.mark.parametrize("published", ["TABLE studio, album, album_contract, track, track_share", "ALL TABLES"])
def test_subscriber__applies_every_write(published):
    with contextlib.ExitStack() as stack:
        server = Postgres(
            stack.enter_context(temporary_folder(in_memory=True)) + "/server", settings={"wal_level": "logical"}
        )
        stack.callback(server.start().stop)
        source, copy = server.create_database("source"), server.create_database("copy")
        rules.install(source)
        source.query(label.TABLES + label.GUARD)
        restore = [f"{program_folder()}/pg_restore", "-e", "-d", copy.conninfo]
        subprocess.run(restore, input=dump(source, "-Fc", "--schema-only"), check=True, timeout=60)
        source.query(f"ALTER TABLE track_share REPLICA IDENTITY FULL; CREATE PUBLICATION p FOR {published}")
        source.query("SELECT pg_create_logical_replication_slot('s', 'pgoutput')")
        copy.query("CREATE SUBSCRIPTION s CONNECTION %s PUBLICATION p WITH (create_slot = false)", (source.conninfo,))
        rules.eventually(
            lambda: copy.value("SELECT bool_and(srsubstate = 'r') FROM pg_subscription_rel"), 120, "the copy is made"
        )

        assert run_over(stack.enter_context(contextlib.closing(rules.Lane(source.conninfo))), "r", label.ONE)
        source.query("INSERT INTO album_contract VALUES (50, 2); UPDATE track SET contract_id = 50 WHERE id = 2")
        source.query("DELETE FROM album_contract WHERE id = 3; UPDATE album_contract SET rate = 1 WHERE id = 50")
        rules.eventually(
            lambda: copy.query("SELECT rate FROM album_contract WHERE id IN (3, 50)") == [(1,)], 60, "the writes arrive"
        )


def test_subscriber__of_all_tables_is_warned_of_and_goes_on_with_its_own_guard(build):
    with contextlib.ExitStack() as stack:
        folder = stack.enter_context(temporary_folder(in_memory=True))
        server = Postgres(f"{folder}/server", settings={"wal_level": "logical"})
        stack.callback(server.start().stop)
        source, copy = server.create_database("source"), server.create_database("copy")
        for database in (source, copy):
            database.query("CREATE TABLE deal (id int PRIMARY KEY, rate int)")
        source.query("CREATE PUBLICATION p FOR ALL TABLES")
        source.query("SELECT pg_create_logical_replication_slot('s', 'pgoutput')")
        copy.query("CREATE SUBSCRIPTION s CONNECTION %s PUBLICATION p WITH (create_slot = false)", (source.conninfo,))
        add = ("guard", "add", "deal", "--type", "deal", "--columns", "rate")
        assert "run this command there first" in leasectl_for(build, source.uri())(*add, "--dry-run").check(YES).err
        assert "--replicas-ready" in leasectl_for(build, source.uri())(*add).check(DATA).err
        leasectl_for(build, copy.uri())(*add).check(YES)
        leasectl_for(build, source.uri())(*add, "--replicas-ready").check(YES)
        source.query("INSERT INTO deal VALUES (1, 70); UPDATE deal SET rate = 60")
        rules.eventually(lambda: copy.query("SELECT rate FROM deal") == [(60,)], 60, "the writes arrive")
        assert copy.query("SELECT id FROM lease.side_row") == [("1",)], "its own guard has seen them"
        source.query("CREATE OR REPLACE FUNCTION lease_guard.version() RETURNS int LANGUAGE sql AS 'SELECT 1'")
        source.query("CREATE TABLE paid (fence bigint)")
        upgraded = leasectl_for(build, source.uri())("guard", "fence", "paid")
        assert "run this command there first" in upgraded.check(YES).err
