"""`leasectl guard` on MySQL schemas: keys, links, refusals, and migrations over a guarded table."""

import pytest

from leasectl import DATA, NO, YES
from mysql_guard import GUARD

EDITS = [
    "UPDATE {contract} SET {rate} = {rate} + 1 WHERE id = 1",
    "UPDATE share SET payee = 'Cy' WHERE id = 1",
    "INSERT INTO line VALUES (9, 1, 1)",
    "DELETE FROM share WHERE id = 1",
]


def edits(contract="contract", rate="rate"):
    return [edit.format(contract=contract, rate=rate) for edit in EDITS]


def test_add__lists_what_is_protected_and_remove_leaves_nothing(bare_shop):
    shop, words = bare_shop, ("contract", "--type", "contract", "--columns", "rate", "--child", "share")
    planned = shop.guard(*words, "--dry-run")
    assert shop.sql("SHOW TRIGGERS") == shop.sql("SHOW DATABASES LIKE 'lease%'") == []
    assert planned == shop.guard(*words) == shop.leasectl("guard", "ls", "-o", "json").json
    assert [(row["table"].split(".")[1], row["protected"], row["detail"]) for row in planned] == [
        ("contract", True, "DELETE, UPDATE of rate and keys"),
        ("share", True, "INSERT, DELETE, UPDATE of any column (contract_id = contract.id)"),
        ("contract", False, "UPDATE of memo, album_id"),
        ("line", False, "rows that refer to share (line_ibfk_1)"),
        ("album", False, "rows that contract refers to (contract_ibfk_1)"),
    ]
    assert [row["detail"] for row in shop.guard() if not row["protected"]] == ["UPDATE of memo"]

    live, expired = shop.pin().take([1]), shop.pin().take([2], ttl_ms=0)
    shop.guard()
    assert live.run in shop.leasectl("guard", "add", *words).check(NO).err
    assert live.run in shop.leasectl("guard", "remove", "contract").check(NO).err
    assert (live.verify(shop.sql), live.close()) == ("intact", "unchanged")
    shop.leasectl("guard", "remove", "contract").check(YES)
    assert shop.sql("SHOW TRIGGERS") == shop.sql(f"SELECT * FROM {shop.annexed('slot')}") == []
    assert expired.close() == "changed"
    shop.leasectl("guard", "remove", "contract").check(DATA)


def test_keys__of_each_kind_have_one_spelling(empty_shop):
    shop = empty_shop
    uuid = "0b7e7a5c-1111-4222-8333-444455556666"
    kinds = [
        ("int(6) zerofill", "7", "7", "000007"),
        ("bigint unsigned", "18446744073709551615", "18446744073709551615", "-1"),
        ("decimal(6, 2)", "7.5", "7.50", "7.5"),
        ("varchar(9) CHARACTER SET euckr", "'계약:1'", "계약:1", "계약:1 "),
        ("char(9) COLLATE utf8mb4_bin", "'🎵'", "🎵", "🎶"),
        ("enum('a', 'b')", "'b'", "b", "2"),
        ("binary(16)", f"x'{uuid.replace('-', '')}'", uuid, uuid.upper()),
        ("varbinary(9)", "x'00ff'", "00ff", "00FF"),
        ("date", "'2026-06-01'", "2026-06-01", "2026-6-1"),
        ("datetime", "'2026-06-01 12:00:00'", "2026-06-01 12:00:00", "2026-06-01T12:00:00"),
    ]
    if shop.database.server.is_mariadb:
        kinds.append(("uuid", f"'{uuid}'", uuid, uuid.replace("-", "")))
    for number, (column, value, id, other_spelling) in enumerate(kinds):
        table = f"t{number}"
        shop.database.script(
            f"CREATE TABLE {table} (year int, id {column}, rate float, PRIMARY KEY (year, id));"
            f"CREATE TABLE {table}_child (year smallint, id {column}, KEY (year, id));"
            f"INSERT INTO {table} VALUES (2026, {value}, 1.0000001)"
        )
        shop.guard(table, "--type", table, "--columns", "rate", "--child", f"{table}_child(year, id)")
        pin = shop.pin()
        assert (pin.open(), pin.rows([f"2026:{other_spelling}"], table)) == ("intact", "unknown"), column
        assert pin.rows([f"2026:{id}"], table) == "pinned", column
        assert not shop.sql.tries(f"UPDATE {table} SET rate = 1.0000002"), column
        assert not shop.sql.tries(f"INSERT INTO {table}_child VALUES (2026, {value})"), column
        assert shop.sql.tries(f"INSERT INTO {table}_child VALUES (2025, {value})"), column


def test_named_links__follow_the_collation_in_tables_with_korean_names(empty_shop):
    shop = empty_shop
    shop.database.script("""
        CREATE TABLE `앨범 계약` (코드 varchar(9) PRIMARY KEY, `요율'%` varchar(9), 앨범 int)
          COLLATE utf8mb4_unicode_ci;
        CREATE TABLE 지분 (id int, 계약 varchar(9), KEY (계약)) COLLATE utf8mb4_unicode_ci;
        CREATE TABLE 내역 (지분 bigint);
        CREATE TABLE 앨범 (id int PRIMARY KEY);
        INSERT INTO `앨범 계약` VALUES ('Abc가', '칠십a', 5), ('Abc나', '칠십', NULL);
        INSERT INTO 지분 VALUES (1, 'abc가')""")
    links = "--child", "내역(지분)=지분(id)", "--child", "지분(계약)", "--reference", "앨범(id)=`앨범 계약`(앨범)"
    shop.guard("`앨범 계약`", "--type", "contract", "--columns", "`요율'%`", *links)
    assert shop.findings() == ["link_not_indexed"]
    pin = shop.pin().take(["Abc가"])
    assert shop.sql.refusal("INSERT INTO 내역 VALUES (1)").startswith("contract/Abc가 is in use")
    assert not shop.sql.tries("INSERT INTO 앨범 VALUES (5)")
    for spelling in ("ABC가", "Ábc가", "Abc가 "):
        assert not shop.sql.tries(f"INSERT INTO 지분 VALUES (2, '{spelling}')")
    for value in ("칠십A", "칠십a "):
        assert not shop.sql.tries(f"UPDATE `앨범 계약` SET `요율'%` = '{value}' WHERE 앨범 = 5")
    assert shop.sql.tries("INSERT INTO 지분 VALUES (2, 'Abc나')")
    assert pin.close() == "unchanged"


def test_every_foreign_key__is_followed_or_listed_as_open(empty_shop):
    shop = empty_shop
    shop.database.script("""
        CREATE TABLE contract (id int PRIMARY KEY, rate int, parent int,
                               CONSTRAINT up FOREIGN KEY (parent) REFERENCES contract (id));
        CREATE TABLE transfer (a int, b int, FOREIGN KEY (a) REFERENCES contract (id),
                               FOREIGN KEY (b) REFERENCES contract (id));
        INSERT INTO contract VALUES (1, 0, NULL), (2, 0, 1), (3, 0, 2), (4, 0, NULL)""")
    rows = shop.guard(
        "contract", "--type", "contract", "--columns", "rate", "--child", "transfer", "--child", "contract"
    )
    assert "rows that refer to contract (up)" in [row["detail"] for row in rows if not row["protected"]]
    shop.pin().take([1])
    for values, passes in (("1, 4", False), ("4, 1", False), ("4, 2", False), ("4, 3", True)):
        assert shop.sql.tries(f"INSERT INTO transfer VALUES ({values})") == passes, values
    assert not shop.sql.tries("UPDATE contract SET parent = 1 WHERE id = 4")


def test_digest__is_the_same_in_every_session_and_tells_values_apart(bare_shop):
    shop = bare_shop
    shop.sql(
        "ALTER TABLE line ADD at timestamp(3) NULL, ADD a char(4), ADD b longtext, ADD f float, ADD j json, ADD p point"
    )
    shop.sql("UPDATE line SET at = '2026-06-01 12:00:00', a = '가', b = '', f = 1.0000001, j = '[1]', p = POINT(1, 2)")
    shop.guard()

    def digest():
        pin = shop.pin().take([1])
        assert pin.close() == "unchanged"
        return pin.digest

    pin, other = shop.pin().take([1]), shop.session(charset="latin1")
    other("SET time_zone = '+09:00', sql_mode = 'ANSI,PAD_CHAR_TO_FULL_LENGTH,NO_BACKSLASH_ESCAPES'")
    assert (pin.verify(other), pin.close()) == ("intact", "unchanged")
    digests = [pin.digest]
    for change in ("b = NULL", "a = '', b = '가'", "f = 1.0000002", "at = at + INTERVAL 1000 MICROSECOND", "j = '[2]'"):
        shop.sql(f"UPDATE line SET {change}")
        digests.append(digest())
    assert len(set(digests)) == len(digests)


def test_what_cannot_be_guarded__is_refused_with_the_cause(bare_shop):
    shop = bare_shop
    shop.database.script("""
        CREATE TABLE heap (id int, rate int);
        CREATE TABLE old (id int PRIMARY KEY, rate int) ENGINE = MyISAM;
        CREATE TABLE rough (id double PRIMARY KEY, rate int);
        CREATE VIEW seen AS SELECT * FROM contract;
        ALTER TABLE contract ADD twice int AS (rate * 2) VIRTUAL""")
    for words, cause in (
        ("heap", "no primary key"),
        ("old", "MyISAM"),
        ("seen", "a view"),
        ("rough", "of type double"),
        ("nothing", "does not exist"),
        ("contract --columns price", "no column price"),
        ("contract --columns twice", "virtual"),
        ("contract --child line", "no link leads"),
        ("contract --child old(id)", "MyISAM"),
        ("contract --child share(payee)", "compare values differently"),
        ("contract --child share(id,contract_id)", "2 columns"),
        ("contract --child share(id", "cannot read"),
        ("contract --type Contract", "invalid type"),
    ):
        done = shop.leasectl("guard", "add", "--type", "contract", "--columns", "rate", *words.split())
        assert cause in done.check(DATA).err
    assert shop.sql("SHOW DATABASES LIKE 'lease%'") == []


def test_harmless_migrations__need_no_repair_and_new_columns_are_guarded(shop):
    pin = shop.pin().take([1])
    for migration in (
        "ALTER TABLE contract ADD note int DEFAULT 0 FIRST",
        "ALTER TABLE contract DROP memo",
        "ALTER TABLE share ADD pct int DEFAULT 0, MODIFY payee varchar(90)",
        "ALTER TABLE track MODIFY id bigint",
        "ALTER TABLE contract ADD INDEX (rate), FORCE",
    ):
        shop.sql(migration)
    assert not shop.sql.tries("UPDATE share SET pct = 1 WHERE id = 1")
    assert (pin.close(), shop.findings()) == ("unchanged", [])
    assert all(map(shop.sql.tries, edits()))


@pytest.mark.parametrize(
    ("migration", "finding", "names"),
    [
        ("ALTER TABLE contract RENAME COLUMN rate TO pct", "column_missing", {"rate": "pct"}),
        ("ALTER TABLE share RENAME COLUMN contract_id TO parent", "column_missing", {}),
        ("RENAME TABLE contract TO deal", "table_missing", {"contract": "deal"}),
    ],
)
def test_damage__stops_pins_and_not_the_application(shop, migration, finding, names):
    pin = shop.pin().take([1])
    shop.sql(migration)
    assert not any(map(shop.sql.tries, edits(**names)))
    state = shop.leasectl("who", "contract/2", "-o", "json").json["state"]
    assert state == ("unknown" if finding == "table_missing" else "free")
    assert pin.verify(shop.sql) == pin.close() == "changed"
    assert all(map(shop.sql.tries, edits(**names)))
    later = shop.pin()
    assert (shop.findings(), later.open(), later.rows([1])) == ([finding], "intact", "not_guarded")

    shop.guard(names.get("contract", "contract"), *GUARD[1:4], names.get("rate", "rate"), *GUARD[5:])
    assert (shop.findings(), len(shop.sql("SHOW TRIGGERS")), later.rows([1])) == ([], 15, "pinned")
    assert not any(map(shop.sql.tries, edits(**names)))


def test_swapped_table__is_found_and_the_repair_guards_the_new_one(shop):
    shop.database.script(
        "CREATE TABLE next LIKE line; ALTER TABLE next ADD CONSTRAINT up FOREIGN KEY (share_id) REFERENCES share (id);"
        "RENAME TABLE line TO retired, next TO line"
    )
    assert shop.findings()[0] == "trigger_missing"
    shop.guard()
    shop.pin().take([1])
    assert (shop.sql.tries("INSERT INTO line VALUES (9, 1, 1)"), shop.sql.tries("DELETE FROM retired")) == (False, True)


def test_open_links__are_findings_until_they_are_guarded_fenced_or_ignored(shop):
    for table in ("bonus", "receipt", "history"):
        shop.sql(f"CREATE TABLE {table} (id bigint, fence bigint, FOREIGN KEY (id) REFERENCES contract (id))")
    found = shop.leasectl("guard", "check", "-o", "json").check(NO).json
    assert [(line["table"].split(".")[1], line["code"]) for line in found] == [
        (table, "related_not_guarded") for table in ("bonus", "history", "receipt")
    ]
    shop.sql(found[1]["remedy"].partition("otherwise: ")[2])
    shop.leasectl("guard", "fence", "receipt").check(YES)
    assert len(shop.findings()) == 1
    shop.guard(*GUARD, "--child", "bonus")
    assert shop.findings() == []
