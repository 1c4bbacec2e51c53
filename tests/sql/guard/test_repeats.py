"""Adding a guard again, as an upgrade does, changes nothing. It is refused if the guard lacks what it asks for."""

import re

import psycopg2
import pytest

from contracts import run_over

TABLES = """
CREATE TABLE tariff (id int PRIMARY KEY, price int);
CREATE TABLE deal (id int PRIMARY KEY, tariff_id int REFERENCES tariff, rate int, memo text, other_id int);
CREATE TABLE rebate (deal_id int REFERENCES deal, amount int);
CREATE TABLE line (deal_id int, other_id int);
"""
STATE = """
SELECT xmin::text FROM lease.guarded UNION ALL SELECT xmin::text FROM lease.guard_member
UNION ALL SELECT xmin::text FROM pg_trigger ORDER BY 1
"""
LINKED = "'{rate}', p_links => ARRAY[lease.link('line', '{deal_id}')]"
WIDER = [
    "NULL",
    "'{rate,memo}'",
    "'{rate}', '{rebate}'",
    "'{rate}', p_references => '{tariff}'",
    "'{rate}', p_label => '계약'",
    "'{rate}', p_version_column => 'tariff_id'",
    "'{rate}', p_links => ARRAY[lease.link('line', '{other_id}')]",
    "'{rate}', p_links => ARRAY[lease.link('line', '{deal_id}', 'deal', '{rate}')]",
    LINKED + " || lease.link('line', '{other_id}', 'line', '{deal_id}')",
    "'{rate}', p_links => ARRAY[lease.link('deal', '{other_id}', 'deal')]",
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
    for arguments in [*WIDER, "'{memo}'", "'{}'"]:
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


def reading(*queries):
    return f"'{{rate,other_id}}', p_reads => lease.reads('{'; '.join(queries)}')"


def refusal(database, arguments):
    state = database.query(STATE)
    with pytest.raises(psycopg2.Error) as refused:
        add(database, arguments)
    assert (refused.value.pgcode, database.query(STATE)) == ("LE020", state)
    return refused.value.diag


SECOND_KEY = "ALTER TABLE deal ADD FOREIGN KEY (other_id) REFERENCES tariff"
FOLLOW_SECOND_KEY = f"{SECOND_KEY}; SELECT lease.guard_related('deal', 'tariff', 'reference')"
PRICE = "SELECT rate, price FROM deal JOIN tariff t ON t.id = tariff_id"
OTHER_PRICE = "SELECT price FROM deal JOIN tariff t ON t.id = other_id"
REBATE = "SELECT amount FROM deal JOIN rebate ON deal_id = id"
NAMED = "'{rate,other_id}', p_references => '{tariff}'"
BELOW_TARIFF = NAMED + ", p_links => ARRAY[lease.link('line', '{other_id}', 'tariff')]"
NOTHING = "SELECT"
# What precedes the first call, its arguments, what follows it, the second call's arguments, and the missing table.
GAPS = {
    "the query reads a second key": (SECOND_KEY, reading(PRICE), NOTHING, reading(PRICE, OTHER_PRICE), "tariff"),
    "the query reads a new key": (NOTHING, reading(PRICE), SECOND_KEY, reading(PRICE, OTHER_PRICE), "tariff"),
    "the query reads another table": (NOTHING, reading(PRICE), NOTHING, reading(PRICE, REBATE), "rebate"),
    "a table that was read is named": (SECOND_KEY, reading(PRICE), NOTHING, NAMED, "tariff"),
    "a named table has a new key": (NOTHING, NAMED, SECOND_KEY, NAMED, "tariff"),
    "a named table was taken out": (NOTHING, NAMED, "SELECT lease.ignore_related('deal', 'tariff')", NAMED, "tariff"),
    "a link is new": (NOTHING, NAMED, NOTHING, BELOW_TARIFF, "line"),
    "a link's parent has a new path": (NOTHING, BELOW_TARIFF, FOLLOW_SECOND_KEY, BELOW_TARIFF, "line"),
}


@pytest.mark.parametrize("gap", GAPS)
def test_a_missing_link__is_refused_and_the_remedy_protects_what_a_new_guard_would(database, gap):
    before, first, between, second, table = GAPS[gap]
    database.query(before)
    add(database, first)
    database.query(between)
    refused = refusal(database, second)
    assert f"public.{table}" in refused.message_primary
    database.query(re.search("SELECT [^;]*", refused.message_hint)[0])
    mended = sorted(row for row in add(database, second) if row[1])
    database.query("SELECT lease.unguard_table('deal')")
    assert mended == sorted(row for row in add(database, second) if row[1])


@pytest.mark.parametrize("arguments", [NAMED, reading(PRICE, OTHER_PRICE)])
def test_a_link_that_is_dismissed_as_advised__is_not_asked_for_again(database, arguments):
    first = add(database, arguments)
    database.query(SECOND_KEY)
    database.query(refusal(database, arguments).message_hint.split("otherwise: ")[1])
    assert [row for row in add(database, arguments) if row[1]] == [row for row in first if row[1]]


def test_a_read_table_that_was_taken_out__stays_out_and_is_listed(database):
    add(database, reading(PRICE))
    database.query("SELECT lease.ignore_related('deal', 'tariff')")
    assert [row[1] for row in add(database, reading(PRICE)) if row[0] == "public.tariff"] == [False]


def test_a_newly_read_link_that_no_guard_follows__is_listed_as_for_a_new_guard(database):
    database.query("ALTER TABLE deal ADD FOREIGN KEY (other_id) REFERENCES deal")
    wider = reading(PRICE, "SELECT p.rate FROM deal d JOIN deal p ON p.id = d.other_id")
    first, repeated = add(database, reading(PRICE)), add(database, wider)
    database.query("SELECT lease.unguard_table('deal')")
    assert first != repeated == add(database, wider)


def test_a_table_with_some_columns__is_refused_if_the_query_reads_others(database):
    add(database, "'{rate,other_id}'")
    database.query("ALTER TABLE tariff ADD tax int")
    database.query("SELECT lease.guard_related('deal', 'tariff', 'reference', '{price}')")
    add(database, reading(PRICE))
    wider = reading(PRICE, "SELECT tax FROM tariff")
    refused = refusal(database, wider)
    assert "some columns of public.tariff" in refused.message_primary
    database.query(re.search(r"SELECT .*\)", refused.message_hint)[0])
    assert [row[1] for row in add(database, wider) if row[0] == "public.tariff"] == [True]


def test_the_refusal__names_a_run_that_is_live_without_the_link(database, lane):
    add(database, reading(PRICE))
    assert "start-over" not in refusal(database, reading(PRICE, REBATE)).message_hint
    assert run_over(lane, "june", "deal/*")
    assert re.search("/june .* start-over", refusal(database, reading(PRICE, REBATE)).message_hint)
