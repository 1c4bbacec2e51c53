"""A running application on Hibernate and pgjdbc, while its table is guarded and an edit is parked."""

import pathlib
import subprocess
import urllib.parse

import psycopg2.extensions
import pytest

import label
from contracts import run_over
from kafka import jars
from rules import command


@pytest.fixture(name="database")
def fixture_database(bare):
    bare.query(label.TABLES)
    return bare


@pytest.fixture(name="shop")
def fixture_shop(database, tmp_path):
    classpath = f"{tmp_path}:{jars(name='hibernate')}/*"
    source = pathlib.Path(__file__).with_name("Shop.java")
    subprocess.run(["javac", "-proc:none", "-cp", classpath, "-d", tmp_path, source], check=True, timeout=120)
    login = psycopg2.extensions.parse_dsn(database.conninfo)
    url = f"jdbc:postgresql://{login.pop('host')}:{login.pop('port', 5432)}/{login.pop('dbname')}?"
    java = ["java", "-XX:TieredStopAtLevel=1", "-cp", classpath, "Shop", url + urllib.parse.urlencode(login)]
    with subprocess.Popen(java, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:

        def ask(line):
            print(line, file=process.stdin, flush=True)
            return process.stdout.readline().strip()

        yield ask


def test_hibernate__keeps_working_and_cannot_undo_a_parked_edit(database, lane, shop):
    assert shop("select") == shop("select") == "6 columns"
    database.query(label.GUARD + "SELECT lease.allow_edits('album-contract')")
    assert shop("select") == "6 columns"

    grant = run_over(lane, "r", label.ONE, ttl=600_000)
    assert shop("a memo") == "saved"
    database.query(database.value("SELECT remedy FROM lease.guard_findings WHERE code = 'trigger_may_fail'"))
    change = '{"old": {"rate": 70}, "new": {"rate": 60}}'
    assert lane.outcomes(command("contract", "edit", label.ONE, holder="ann", payload=change)) == "parked"
    lane.decide(grant.says("finish"))
    database.query("SELECT lease.serve_edits(10)")

    assert shop("another memo") == "optimistic lock"
    assert database.query("SELECT rate, memo, version FROM album_contract WHERE id = 1") == [(60, "a memo", 2)]
    assert database.value("SELECT count(*) FROM history") == 2

    database.query("SELECT lease.unguard_table('album-contract');" + label.FENCE_COLUMN)
    assert shop("select") == "0A000", "a fence column does break the prepared statement"
