# ctest: LABEL guard TIMEOUT 300 TAKES 4
"""Adding a guard again, as an upgrade does, changes nothing. It is refused if the guard lacks what it asks for."""

import psycopg2
import pytest

TABLES = """
CREATE TABLE tariff (id int PRIMARY KEY, price int);
CREATE TABLE deal (id int PRIMARY KEY, tariff_id int REFERENCES tariff, rate int, memo text);
CREATE TABLE rebate (deal_id int REFERENCES deal, amount int);
CREATE TABLE line (deal_id int, other_id int);
"""
STATE = """
SELECT xmin::text FROM lease.guarded UNION ALL SELECT xmin::text FROM lease.guard_member
UNION ALL SELECT xmin::text FROM pg_trigger ORDER BY 1
"""
LINKED = "'{rate}', p_links => ARRAY[lease.link('line', '{deal_id}')]"
WIDER = [
    "'{rate,memo}'",
    "'{rate}', '{rebate}'",
    "'{rate}', p_references => '{tariff}'",
    "'{rate}', p_label => '계약'",
    "'{rate}', p_version_column => 'tariff_id'",
    "'{rate}', p_links => ARRAY[lease.link('line', '{other_id}')]",
    "'{rate}', p_links => ARRAY[lease.link('line', '{deal_id}', 'deal', '{rate}')]",
    "p_reads => lease.reads('SELECT rate, amount FROM deal JOIN rebate ON deal_id = id')",
]


@pytest.fixture(name="database")
def fixture_database(bare):
    bare.query(TABLES)
    return bare


def add(database, arguments):
    return database.query(f"SELECT * FROM lease.add_guard('deal', 'deal', {arguments})")


@pytest.mark.parametrize("arguments", WIDER)
def test_the_same_arguments__answer_the_same_and_change_nothing(database, arguments):
    first, state = add(database, arguments), database.query(STATE)
    assert (add(database, arguments), database.query(STATE)) == (first, state)


def test_other_arguments__are_refused(database):
    add(database, LINKED)
    database.query("SELECT lease.guard_related('deal', 'tariff', 'reference', '{price}')")
    for arguments in [*WIDER, "'{memo}'", "'{}'", "NULL"]:
        with pytest.raises(psycopg2.Error) as refused:
            add(database, arguments)
        assert refused.value.pgcode == "LE020", arguments


def test_a_table_that_was_added_later__stays(database):
    add(database, LINKED)
    database.query("SELECT lease.guard_related('deal', 'rebate', 'child')")
    assert ("public.rebate", True) in [row[:2] for row in add(database, LINKED)]


def test_a_damaged_guard__is_refused_with_its_remedy(database):
    first = add(database, LINKED)
    database.query("ALTER TABLE line DISABLE TRIGGER USER")
    with pytest.raises(psycopg2.Error, match="is damaged") as refused:
        add(database, LINKED)
    database.query(refused.value.diag.message_hint)
    assert add(database, LINKED) == first
