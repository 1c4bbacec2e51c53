"""Runs junit/AutocommitTest.java on PostgreSQL and MariaDB, or on the MySQL that LEASE_TEST_MYSQL names."""

import pytest

from integrations_runner import junit
from java_client import jdbc_url
from spring_builds import mysql_jdbc_url

CONTRACT = "CREATE TABLE contract (name varchar(100) PRIMARY KEY, rate int NOT NULL)"
PAYOUT = "CREATE TABLE payout (id serial PRIMARY KEY, name varchar(100))"
INSERT = "INSERT INTO payout (name) VALUES (payee)"
ROUTINES = {
    "postgres": [
        f"CREATE PROCEDURE pay_and_commit(payee text) LANGUAGE plpgsql AS 'BEGIN {INSERT}; COMMIT; END'",
        f"CREATE FUNCTION pay(payee text) RETURNS void LANGUAGE sql AS '{INSERT}'",
    ],
    "any_mysql_server": [
        f"CREATE PROCEDURE pay_and_commit(payee text) BEGIN START TRANSACTION; {INSERT}; COMMIT; END",
        f"CREATE PROCEDURE pay(payee text) {INSERT}",
        f"CREATE FUNCTION pay(payee text) RETURNS int DETERMINISTIC BEGIN {INSERT}; RETURN 1; END",
        f"CREATE PROCEDURE pay_wait_and_fail(payee text) BEGIN {INSERT}; DO GET_LOCK(payee, 60); CALL absent(); END",
    ],
}
PASSES = {"postgres": 24, "any_mysql_server": 25}


@pytest.mark.parametrize(("server", "boot"), [("postgres", 3), ("any_mysql_server", 4)])
def test_writes_outside_transactions(place, request, tmp_path, server, boot):
    database = request.getfixturevalue(server).create_database()
    request.addfinalizer(database.drop)
    for statement in (CONTRACT, PAYOUT, *ROUTINES[server]):
        database.query(statement)
    is_mysql = server != "postgres"
    address = database.url() if is_mysql else database.uri()
    place.ctl("guard", "add", "contract", "--type", "contract", "--columns", "rate", "--app-database", address)
    url = mysql_jdbc_url(database) if is_mysql else jdbc_url(database.conninfo)
    environment = {"DATABASE": url, "BROKERS": place.kafka.brokers, "LEASE_TOPIC_PREFIX": place.prefix}
    assert junit(boot, tmp_path, ["AutocommitTest"], environment) == PASSES[server]
