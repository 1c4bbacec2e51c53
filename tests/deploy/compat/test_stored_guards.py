"""Guards with side rows that 0.2.0 stored, intact, renamed or damaged, through the migration."""

import contextlib
import pathlib

import psycopg2
import pytest

import release
from rules import Grant, Lane, sql_files, start

TABLES = """
CREATE TABLE album (id int PRIMARY KEY, price int);
CREATE TABLE deal (id int PRIMARY KEY, album_id int REFERENCES album, rate int, code varchar(9));
CREATE TABLE track (id int PRIMARY KEY, deal_id int REFERENCES deal);
CREATE TABLE cut (track_id int REFERENCES track, pct int);
CREATE TABLE broken (id int PRIMARY KEY, rate int, gone int);
INSERT INTO album VALUES (1), (2); INSERT INTO deal VALUES (1, 1), (2, 2); INSERT INTO track VALUES (1, 1), (2, 2);
SELECT lease.add_guard('deal', 'deal', '{rate,code}', '{track,cut}', '{album}');
SELECT lease.add_guard('broken', 'broken', '{rate,gone}');
ALTER TABLE deal RENAME rate TO share; ALTER TABLE broken DROP gone CASCADE;
"""
EDITS = (
    "UPDATE deal SET share = coalesce(share, 0) + 1 WHERE id = %s",
    "INSERT INTO cut VALUES (%s)",
    "UPDATE album SET price = coalesce(price, 0) + 1 WHERE id = %s",
)


def refusal(database, sql, *parameters):
    try:
        database.query(sql, parameters or None)
    except psycopg2.Error as error:
        return error.pgcode
    return None


@pytest.fixture(name="database")
def fixture_database(postgres):
    database = postgres.create_database("lease_stored")
    released = release.source(release.V0_2_0)
    for path in [released / "coordinator/report/queries/history_create.sql", *sql_files(released / "sql")]:
        database.query(pathlib.Path(path).read_text(encoding="utf-8"))
    database.query(TABLES)
    yield database
    database.drop()


def pending():
    paths = map(pathlib.Path, sql_files())
    return [
        path.read_text(encoding="utf-8")
        for path in paths
        if path.name[0] == "R" or int(path.name[1:].split("_")[0]) > 26
    ]


def test_stored_guards_protect_a_live_run_throughout_and_then_allow_migrations(database):
    with contextlib.closing(Lane(database.conninfo)) as lane:
        answer = lane.decide(start("r", resources=["deal/1"], ttl=600_000))
    grant = Grant("settlement", "r", "h1", answer.fence, answer.claim_id, answer.until)
    assert refusal(database, "INSERT INTO broken VALUES (1)") is not None
    for text in pending():
        database.query(text)
        met = [refusal(database, sql, row) for sql in EDITS for row in (1, 2)]
        assert met == ["LE010", None] * 3, text[:300]

    database.query(
        "INSERT INTO broken VALUES (1); ALTER TABLE deal ALTER code TYPE varchar(20), ADD paid bool DEFAULT false"
    )
    assert database.query("SELECT type, code FROM lease.guard_findings WHERE NOT is_advice") == [
        ("broken", "column_dropped")
    ]
    database.query("SELECT lease.repair_guard('broken')")
    with contextlib.closing(Lane(database.conninfo)) as lane:
        number = lane.decide(grant.says("finish")).number
        assert lane.value("SELECT basis ->> 'basis' FROM lease.journal WHERE number = %s", (number,)) == "unchanged"
        assert lane.outcomes(start("next", resources=["deal/2", "broken/1"])) == "granted"
    assert refusal(database, "DELETE FROM broken") == "LE010"


def test_a_login_that_cannot_grant_the_tables_is_told_what_to_run(database):
    login = database.login("lease_owner")
    user = psycopg2.extensions.parse_dsn(login)["user"]
    database.query(f"GRANT lease_stamper TO {user}; GRANT CREATE ON DATABASE {database.name} TO {user}")
    with contextlib.closing(psycopg2.connect(login)) as connection, connection.cursor() as cursor:
        with pytest.raises(psycopg2.Error, match="first run as their owner") as refused:
            cursor.execute("\n".join(pending()))
        connection.rollback()
        database.query(refused.value.diag.message_primary.split("their owner: ")[1])
        cursor.execute("\n".join(pending()))
        connection.commit()
    assert database.value("SELECT is_sound FROM lease.guarded_tables WHERE type = 'deal'")
