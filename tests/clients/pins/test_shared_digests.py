"""Each client continues a run that another began, over a pin and a watched query with every common type of column."""

import pytest

from leasectl import YES
from settlers import CHANGED, CLIENTS, PAYOUT, Settler

COLUMNS = {
    "bigint": "-9007199254740993",
    "decimal(20, 8)": "0",
    "float": "0.1",
    "double precision": "1e21",
    "boolean": "true",
    "bit(3)": "b'101'",
    "date": "'2026-06-01'",
    "time(3)": "'01:02:03.4'",
    "timestamp(6)": "'2026-06-01 00:00:00.12'",
    "timestamp(0)": "'2026-06-01 00:00:00'",
    "json": """'{"a": [1, "é"]}'""",
    "char(9)": "'정산 😀'",
    "text": "''",
    "int": "NULL",
}
OWN_COLUMNS = {
    False: {"bytea": r"'\x00ff'", "timestamptz": "'2026-06-01 00:00+09'", "int[]": "'{1,NULL}'", "interval": "'1 day'"},
    True: {"varbinary(9)": "x'00ff'", "datetime(3)": "'2026-06-01'", "year": "2026", "enum('a', 'b')": "'b'"},
}
BASIS = {"resource": "contract/*", "watch": "SELECT t.*, t.c0 FROM terms t; -- what the run's rates come from\n"}


@pytest.fixture(scope="module", params=["postgresql", "mariadb", "mysql"])
def settler(request, place, postgres):
    server = postgres if request.param == "postgresql" else request.getfixturevalue(f"{request.param}_server")
    settler = Settler(place, database := server.create_database())
    columns = COLUMNS | OWN_COLUMNS[settler.is_mysql]
    database.query(f"CREATE TABLE terms ({', '.join(f'c{at} {type}' for at, type in enumerate(columns))})")
    database.query(f"INSERT INTO terms VALUES ({', '.join(columns.values())})")
    for statement in (PAYOUT, "CREATE TABLE contract (id int PRIMARY KEY)", "INSERT INTO contract VALUES (1)"):
        database.query(statement)
    settler.ctl("guard", "add", "contract", "--type", "contract", "--columns", "id").check(YES)
    yield settler
    database.drop()


def test_run__goes_on_through_every_client_until_a_value_changes(settler):
    name = settler.database.name
    settler.ctl.environment["TZ"] = "Asia/Seoul"  # which the PostgreSQL JDBC driver gives to its session
    for chunk, client in enumerate(CLIENTS, 1):
        assert settler.settle(client, name, chunk, "fail", **BASIS) == 1
        assert settler.paid(name) == [1, 2, 3][:chunk], client
    settler.database.query("UPDATE terms SET c1 = 0.00000001")
    assert settler.settle("leasectl", name, 4, **BASIS) == CHANGED
