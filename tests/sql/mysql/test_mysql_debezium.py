"""Debezium stops at any DDL in the binary log that it cannot parse. Maven fetches its parser once."""

import pathlib
import re
import subprocess

import pytest

from leasectl import YES
from mysql import MYSQL
from mysql_fixtures import running_server
from mysql_guard import SCHEMA, Shop
from processes import run

FOLDER = pathlib.Path(__file__).parent / "debezium"
KEYS = ("varchar(9)", "binary(16)", "varbinary(9)", "date", "datetime(3)", "year", "decimal(9, 2)")
UNPARSED = {
    "3.1.1.Final": "CREATE PROCEDURE p() SELECT 1 FROM t FOR UPDATE SKIP LOCKED",
    "3.8.0.Final": "CREATE TABLE t (",
}
"""A statement at which each version stops. Existing deployments have the older one, which also parses routines."""


def logged_ddl(server):
    """Without CREATE DATABASE, for which the parser needs a running connector."""
    for file, *_ in server.query("SHOW BINARY LOGS"):
        for _, _, kind, _, _, text in server.query(f"SHOW BINLOG EVENTS IN '{file}'"):
            statement = re.sub(r"^use `[^`]*`; | /\* xid=\d+ \*/$", "", text)
            if kind == "Query" and "lease" in statement and not statement.startswith("CREATE DATABASE"):
                yield statement


@pytest.mark.parametrize("version", UNPARSED)
def test_debezium__parses_all_that_is_installed(build, tmp_path, version):
    with running_server(MYSQL, "--log-bin=log") as server:
        shop = Shop(server.create_database(), build)
        shop.database.script(SCHEMA + "CREATE TABLE paid (fence bigint)")
        shop.leasectl("guard", "fence", "paid").check(YES)
        shop.leasectl("outbox", "install").check(YES)
        shop.guard()
        for no, kind in enumerate(KEYS):
            shop.sql(f"CREATE TABLE k{no} (id {kind}, part int, at timestamp, PRIMARY KEY (id, part))")
            shop.guard(f"k{no}", "--type", f"k{no}", "--columns", "at")
        shop.leasectl("guard", "remove", "contract").check(YES)
        statements = [*logged_ddl(server), UNPARSED[version]]
        (tmp_path / "ddl").write_text("\0".join(statements), encoding="utf-8")
    properties = [f"-Ddebezium={version}", f"-DoutputDirectory={tmp_path}"]
    run(["mvn", "-B", "-q", "-f", FOLDER / "pom.xml", "dependency:copy-dependencies", *properties])
    command = ["java", "-cp", f"{tmp_path}/*", FOLDER / "Parse.java", tmp_path / "ddl"]
    failed = subprocess.run(command, capture_output=True, encoding="utf-8", timeout=600, check=True).stdout.splitlines()
    assert failed == [UNPARSED[version]]
    assert any("leasehold_outbox_settle" in statement for statement in statements)
