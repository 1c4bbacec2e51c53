"""--query on MySQL: what it finds in statements, views and functions. tests/sql/guard/test_plans.py has the links."""

import pytest

from leasectl import DATA, NO, YES
from mysql_guard import GUARD, leasectl_for, load

SETTLEMENT = "SELECT c.rate, s.payee FROM contract c JOIN share s ON s.contract_id = c.id WHERE c.id = 1"
OBJECTS = (
    "ALTER TABLE contract ADD doubled int AS (rate * 2) VIRTUAL, ADD `정산 일` date",
    "CREATE VIEW priced AS SELECT price FROM album",
    "CREATE PROCEDURE count_lines(OUT n int) BEGIN DECLARE m int; SELECT SUM(amount) INTO n FROM line; END",
    "CREATE FUNCTION lines_total() RETURNS int READS SQL DATA BEGIN DECLARE n int; CALL count_lines(n); RETURN n; END",
)
# What each reads, besides a guard of contract's key alone.
READS = {
    "SELECT COUNT(*), MAX(2 * id) FROM contract": "",
    "SELECT doubled FROM contract": "rate",
    "SELECT `정산 일`, C.MEMO FROM contract AS C": "memo, 정산 일",
    "SELECT EXTRACT(DAY FROM `정산 일`), TRIM('album' FROM memo) FROM contract": "memo, 정산 일",
    "SELECT c.* FROM contract c": "album_id, memo, rate, 정산 일",
    "SELECT DISTINCT * FROM contract": "album_id, memo, rate, 정산 일",
    "SELECT 1 FROM contract NATURAL JOIN track": "album_id, memo, rate, 정산 일; track",
    "SELECT 1 FROM contract JOIN track USING (album_id), line": "album_id; line; track",
    "SELECT c.rate FROM (contract c FORCE INDEX FOR ORDER BY (PRIMARY), album) STRAIGHT_JOIN line": "album; rate; line",
    "SELECT STRAIGHT_JOIN rate FROM contract WHERE EXISTS (SELECT * FROM line) ORDER BY id, memo": "memo, rate; line",
    "SELECT id /*!50000 , rate */ FROM contract # , line": "rate",
    "SELECT 'it\\'s', id FROM contract UNION SELECT 1, 2 FROM {database}.track": "track",
    "SELECT price FROM priced": "album",
    "SELECT lines_total()": "line",
    "SELECT j.n FROM contract c, JSON_TABLE(c.memo, '$[*]' COLUMNS (n int PATH '$')) j, track": "memo; track",
}


@pytest.fixture
def query(tmp_path):
    def write(text):
        (tmp_path / "query.sql").write_text(text, encoding="utf-8")
        return "--query", str(tmp_path / "query.sql")

    return write


def test_check__lists_what_statements_read_unprotected(bare_shop, query):
    shop = bare_shop
    for statement in OBJECTS:
        shop.sql(statement)
    shop.guard("contract", "--type", "contract", "--columns", "id")
    for text, expected in READS.items():
        checked = shop.leasectl("guard", "check", *query(text.format(database=shop.database.name)), "-o", "json")
        found = [
            one["table"].split(".")[1]
            if one["code"] == "read_not_guarded"
            else one["finding"].removeprefix("the query reads ").removesuffix(", editable during a run")
            for one in checked.check(NO if expected else YES).json
        ]
        assert set(found) == set(filter(None, expected.split("; "))), text


@pytest.mark.parametrize("prints", [False, True])
def test_add__freezes_what_the_query_reads_and_check_notices_a_wider_one(bare_shop, query, prints):
    shop, words = bare_shop, ("contract", "--type", "contract", *query(SETTLEMENT))
    if prints:
        load(shop.database, shop.leasectl("guard", "add", *words, "--print-sql").check(YES).out)
    else:
        shop.guard(*words)
    pin = shop.pin().take([1])
    shop.guard(*words)
    edits = ["contract SET rate = 1", "share SET payee = 'Cy'", "contract SET memo = 'x'", "line SET amount = 1"]
    assert [shop.sql.tries(f"UPDATE {edit}") for edit in edits] == [False, False, True, True]
    assert (pin.close(), shop.findings()) == ("unchanged", [])
    shop.leasectl("guard", "check", *query(SETTLEMENT)).check(YES)
    shop.leasectl("guard", "check", *query(SETTLEMENT), "--type", "album").check(NO)

    shop.sql("ALTER TABLE share ADD former bigint, ADD FOREIGN KEY (former) REFERENCES contract (id)")
    shop.leasectl("guard", "check", *query(SETTLEMENT)).check(YES)
    wider = shop.leasectl("guard", "check", *query(SETTLEMENT + " OR s.former = c.id"), "-o", "json").check(NO).json
    assert {one["code"] for one in wider} == set(shop.findings()) == {"related_not_guarded"}
    shop.sql(f"DROP TRIGGER {shop.sql('SHOW TRIGGERS')[0][0]}")
    assert "trigger_missing" in shop.leasectl("guard", "check", *query(SETTLEMENT), "-o", "json").check(NO).out


def test_bad_queries__are_refused_with_their_cause_and_change_nothing(bare_shop, query, build):
    shop = bare_shop
    for text, cause in {
        "SELECT 1": "reads no table",
        "SELECT * FROM album": "does not read contract",
        "SELECT * FROM contract WHERE id = ?": "sample values",
        "SELECT * FROM contracts": "table names",
        "SELECT * FROM contract; DROP TABLE line": "begins with DROP",
        "SELECT 'open FROM contract": "sample values",
        f"SELECT {'(' * 300}rate{')' * 300} FROM contract": "255 parentheses",
    }.items():
        assert cause in shop.leasectl("guard", "add", *GUARD[:3], *query(text)).check(DATA).err
    assert "cannot read" in shop.leasectl("guard", "add", *GUARD[:3], "--query", "absent.sql").check(DATA).err
    assert (shop.sql("SHOW TRIGGERS"), shop.sql("SELECT COUNT(*) FROM line")) == ([], [(2,)])

    shop.database.script(f"""CREATE VIEW rates AS SELECT rate FROM contract; DROP USER IF EXISTS reader;
        CREATE USER reader IDENTIFIED BY 'secret'; GRANT SELECT ON {shop.database.name}.* TO reader""")
    reader = leasectl_for(build, shop.database.url("reader", "secret"))
    hidden = reader("guard", "add", *GUARD[:3], *query("SELECT * FROM contract, rates"), "--dry-run")
    assert "cannot see" in hidden.check(DATA).err


@pytest.mark.parametrize("prints", [False, True])
def test_add__without_columns_guards_all_and_those_added_later(bare_shop, query, prints):
    shop, words = bare_shop, GUARD[:3]
    if prints:
        load(shop.database, shop.leasectl("guard", "add", *words, "--print-sql").check(YES).out)
    listed = [one["detail"] for one in shop.guard(*words) if one["table"].endswith(".contract")]
    assert listed == ["DELETE, UPDATE of any column"]
    pin = shop.pin().take([1])
    shop.sql("ALTER TABLE contract ADD bonus int DEFAULT 1")
    shop.guard(*words)
    edits = ["memo = 'x' WHERE id = 1", "bonus = 2 WHERE id = 1", "bonus = 2 WHERE id = 2"]
    assert [shop.sql.tries(f"UPDATE contract SET {edit}") for edit in edits] == [False, False, True]
    shop.leasectl("guard", "check", *query("SELECT bonus, memo FROM contract")).check(YES)
    assert (pin.verify(shop.sql), pin.close()) == ("intact", "unchanged")

    digests = set()
    for bonus in (1, 2, 1):
        shop.sql("UPDATE contract SET bonus = %s", bonus)
        later = shop.pin().take([1])
        digests.add(later.digest)
        later.close()
    shop.sql("ALTER TABLE contract DROP memo")
    assert (len(digests), shop.pin().take([1]).close()) == (2, "unchanged")
