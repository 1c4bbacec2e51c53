"""Every link is followed or listed, also without foreign keys, and a guard can start from a run's queries."""

import psycopg2
import pytest

import label
from contracts import edit, run_over
from label import EDITS, LEVELS, ONE, begin
from rules import start

SHOP = """
CREATE TABLE tariff (id int PRIMARY KEY, parent_id int REFERENCES tariff, price int);
CREATE TABLE deal (id int PRIMARY KEY, tariff_id int REFERENCES tariff, rate int, memo text);
CREATE TABLE rebate (deal_id int REFERENCES deal, tariff_id int REFERENCES tariff, amount int);
CREATE TABLE deal_log (deal_id int REFERENCES deal);
CREATE TABLE exchange (currency text PRIMARY KEY, won int);
INSERT INTO tariff VALUES (9, NULL, 1), (1, 9, 1); INSERT INTO deal VALUES (1, 1, 70), (2, NULL, 70);
INSERT INTO rebate VALUES (NULL, 1, 5), (1, NULL, 5);
"""
UNDECLARED = """
CREATE TABLE account (record_id serial PRIMARY KEY, id varchar(36) UNIQUE, rate int);
CREATE TABLE bill (id int PRIMARY KEY, account_id varchar(36), plan_code text);
CREATE TABLE line (bill_id bigint, amount int);
CREATE TABLE plan (code text, price int);
INSERT INTO account (id) VALUES ('가'), ('나'); INSERT INTO bill VALUES (1, '가', 'a'), (2, '나', 'b');
INSERT INTO line VALUES (1, 5), (2, 5); INSERT INTO plan VALUES ('b', 1);
SELECT lease.add_guard('account', 'account', '{rate}', p_links => ARRAY[
  lease.link('line', '{bill_id}', 'bill'), lease.link('plan', '{code}', 'bill', '{plan_code}', 'reference'),
  lease.link('bill', '{account_id}', 'account', '{id}')]);
"""


@pytest.fixture(name="database")
def fixture_database(bare):
    return bare


def open_links(database):
    found = database.query("SELECT table_name, finding, remedy FROM lease.guard_findings WHERE code LIKE 'related%'")
    return {(table, finding.split(",")[0]): remedy for table, finding, remedy in found}


def follow(database, remedy):
    database.query(remedy.removeprefix("if runs read it and no job watches it: ").split("; otherwise")[0])


def check(database, query):
    return sorted(database.query("SELECT table_name, code FROM lease.query_findings(lease.reads(%s))", (query,)))


def test_links__a_second_parent_and_a_references_own_parent_are_listed(database, lane):
    database.query(SHOP + "SELECT lease.add_guard('deal', 'deal', '{rate}', '{rebate,deal_log}', '{tariff}')")
    found = open_links(database)
    follow(database, found["rebate", "child of tariff (rebate_tariff_id_fkey)"])
    follow(database, found["tariff", "referenced by tariff (tariff_parent_id_fkey)"])
    assert run_over(lane, "r", "deal/1")
    assert edit(lane, "UPDATE rebate SET amount = 9 WHERE deal_id IS NULL") == "LE010"
    assert edit(lane, "UPDATE tariff SET price = 9 WHERE id = 9") == "LE010"
    for table in {table for table, _ in open_links(database)}:
        database.query("SELECT lease.ignore_links('deal', %s)", (table,))
    assert open_links(database) == {}


def test_links__a_foreign_key_on_one_partition_links_the_whole_table(database, lane):
    database.query(
        "CREATE TABLE deal (id int PRIMARY KEY, rate int); INSERT INTO deal VALUES (1);"
        "CREATE TABLE paid (deal_id int, year int) PARTITION BY LIST (year);"
        "CREATE TABLE paid_25 PARTITION OF paid (FOREIGN KEY (deal_id) REFERENCES deal) FOR VALUES IN (25);"
        "CREATE TABLE paid_26 PARTITION OF paid FOR VALUES IN (26); SELECT lease.add_guard('deal', 'deal', '{rate}')"
    )
    follow(database, open_links(database)["paid", "child of deal (paid_25_deal_id_fkey)"])
    assert open_links(database) == {} and run_over(lane, "r", "deal/1")
    assert edit(lane, "INSERT INTO paid VALUES (1, 26)") == "LE010"


def test_links__named_columns_link_tables_without_foreign_keys(database, lane):
    database.query(UNDECLARED)
    assert run_over(lane, "r", "account/1")
    edits = [
        "UPDATE line SET amount = 9 WHERE bill_id = %s",
        "INSERT INTO plan SELECT plan_code FROM bill WHERE id = %s",
        "DELETE FROM bill WHERE id = %s",
    ]
    assert [edit(lane, sql, (bill,)) for sql in edits for bill in (1, 2)] == ["LE010", None] * 3


@pytest.mark.parametrize("level", LEVELS)
def test_links__rows_that_a_new_parent_adopts_are_protected(database, connect, lane, level):
    database.query(UNDECLARED)
    lane.decide(run_over(lane, "before", "account/*").says("finish"))
    editor, late = connect(database), connect(database)
    begin(late, level)
    editor.query("UPDATE line SET amount = 9 WHERE bill_id = 2")
    database.query("DELETE FROM bill WHERE id = 2")
    database.query("INSERT INTO bill VALUES (2, '가')")
    assert lane.outcomes(start("r", resources=["account/1"])) == "busy"
    editor.rollback()
    assert run_over(lane, "r", "account/1")
    assert edit(late, "DELETE FROM line WHERE bill_id = 2") == ("LE010" if level == LEVELS[0] else "40001")


@pytest.mark.parametrize(
    "link, cause",
    [
        ("'bill', '{nope}'", "has no column nope"),
        ("'bill', '{id,plan_code}'", "names 2 columns"),
        ("'bill', '{plan_code}'", "cannot be compared"),
        ("'line', '{bill_id}', 'bill'", "not in the guard"),
    ],
)
def test_links__a_wrong_link_is_refused_with_its_cause(database, link, cause):
    database.query(UNDECLARED.split("SELECT lease")[0])
    with pytest.raises(psycopg2.Error, match=cause):
        database.query(f"SELECT lease.add_guard('account', 'a', '{{rate}}', p_links => ARRAY[lease.link({link})])")


def test_query__guards_what_it_reads_through_views_and_needs_no_dismissal(database, lane):
    database.query(label.TABLES + "CREATE TABLE note (contract_id int REFERENCES album_contract);")
    database.query(
        "CREATE VIEW priced AS SELECT c.id, rate * price * fee AS amount FROM album_contract c"
        " JOIN album a ON a.id = album_id JOIN studio s ON s.id = studio_id"
    )
    query = (
        "SELECT amount * pct FROM priced p JOIN share_ratio ON contract_id = p.id WHERE p.id = 0;\n"
        "SELECT pct FROM track t JOIN track_share ON track_id = t.id WHERE contract_id = 1; -- the tracks"
    )
    database.query("SELECT lease.add_guard('album_contract', 'album-contract', p_reads => lease.reads(%s))", (query,))
    assert open_links(database) == {} and check(database, query) == []
    assert run_over(lane, "r", ONE)
    assert {edit(lane, sql) for sql in EDITS.values()} == {"LE010"}
    assert edit(lane, "UPDATE album_contract SET memo = 'free'; INSERT INTO note VALUES (1)") is None
    assert check(database, query + "\nTABLE note") == [("public.note", "read_not_guarded")]
    for reads_memo in ("SELECT memo FROM album_contract", "SELECT to_jsonb(c) FROM album_contract c"):
        assert check(database, reads_memo) == [("public.album_contract", "column_not_guarded")]


def test_query__lists_what_it_cannot_link_or_follow(database):
    database.query(
        SHOP + "CREATE FUNCTION won() RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN (SELECT won FROM exchange); END'"
    )
    query = (
        "SELECT won() * amount FROM deal d JOIN tariff t ON t.id = "
        "d.tariff_id JOIN rebate r ON r.deal_id = d.id OR r.tariff_id = t.id"
    )
    listed = database.query("SELECT * FROM lease.add_guard('deal', 'deal', p_reads => lease.reads(%s))", (query,))
    assert ("public.exchange", False) in [row[:2] for row in listed]
    assert {("public.exchange", "read_not_guarded"), ("public.rebate", "related_not_guarded")} <= set(
        check(database, query)
    )
    database.query("SELECT lease.add_guard('exchange', 'exchange', '{won}')")
    database.query("SELECT lease.ignore_links('deal')")
    assert check(database, query) == []


def test_query__may_not_write(database):
    database.query(SHOP)
    with pytest.raises(psycopg2.errors.ReadOnlySqlTransaction):
        database.query("SELECT lease.reads('DELETE FROM rebate')")
