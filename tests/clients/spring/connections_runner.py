"""Runs the JUnit tests of Spring's connections."""

from java_client import jdbc_url
from spring_builds import CLIENTS, libraries, mysql_jdbc_url, run_junit, starter

CLASSES = ["RoutesTest", "PoolsTest", "FencedTest"]  # the last gives every run a pin
TABLES = [
    "CREATE TABLE {}payout (id serial PRIMARY KEY, name varchar(100))",
    "CREATE TABLE {}fx AS SELECT {rate} AS rate",
]
GUARDED = [
    "CREATE TABLE contract (name varchar(100) PRIMARY KEY, rate int NOT NULL)",
    "CREATE TABLE album (id int PRIMARY KEY, rate int NOT NULL)",
    "CREATE TABLE fenced (id serial PRIMARY KEY, name varchar(100), fence bigint NOT NULL)",
]
INSERT = "INSERT INTO payout (name) VALUES (payee)"
POSTGRESQL = [
    f"CREATE PROCEDURE pay_and_commit(payee text) LANGUAGE plpgsql AS 'BEGIN {INSERT}; COMMIT; END'",
    f"CREATE FUNCTION pay(payee text) RETURNS int LANGUAGE sql AS '{INSERT} RETURNING 1'",
    "CREATE SCHEMA tenant",
]
MYSQL = [
    f"CREATE PROCEDURE pay_and_commit(payee text) BEGIN START TRANSACTION; {INSERT}; COMMIT; END",
    f"CREATE FUNCTION pay(payee text) RETURNS int DETERMINISTIC BEGIN {INSERT}; RETURN 1; END",
]


def check(place, server, boot, request):
    is_mysql = hasattr(server, "is_mariadb")
    database, tenant = server.create_database(), server.create_database()
    request.addfinalizer(database.drop)
    request.addfinalizer(tenant.drop)
    schema = tenant.name if is_mysql else "tenant"
    for statement in (*(table.format("", rate=70) for table in TABLES), *GUARDED, *(MYSQL if is_mysql else POSTGRESQL)):
        database.query(statement)
    for table in TABLES:
        tenant.query(table.format("", rate=10))
        if not is_mysql:
            database.query(table.format("tenant.", rate=20))
    address = database.url() if is_mysql else database.uri()
    for table in ("contract", "album"):
        place.ctl("guard", "add", table, "--type", table, "--columns", "rate", "--app-database", address)
    url, tenant_url = (mysql_jdbc_url(one) if is_mysql else jdbc_url(one.conninfo) for one in (database, tenant))
    environment = {"DATABASE": url, "TENANT_DATABASE": tenant_url, "TENANT_SCHEMA": schema, "APP_DATABASE": address}
    environment |= {"BROKERS": place.kafka.brokers, "LEASECTL": str(place.program("leasectl"))}
    sources = sorted(CLIENTS.glob("spring/connections/*.java"))
    passed = run_junit(sources, starter() + libraries(boot), CLASSES, environment | place.environment())
    assert passed == (35 if is_mysql else 37)
