"""A commit's check of a pin: its cost is constant, and it finds each change that fires no trigger."""

import pymysql
import pytest

from leasectl import NO, YES
from mysql_guard import GUARD, numbers

LABELS = """
CREATE TABLE label (id int PRIMARY KEY); INSERT INTO label VALUES (1), (2);
CREATE TABLE payee (name varchar(40) PRIMARY KEY, memo text, label_id int,
                    FOREIGN KEY (label_id) REFERENCES label (id) ON DELETE CASCADE);
INSERT INTO payee VALUES ('Ann', NULL, 1), ('Bo', NULL, 2);
"""
CASCADE = "ALTER TABLE share ADD FOREIGN KEY (payee) REFERENCES payee (name) ON DELETE CASCADE ON UPDATE CASCADE"


def grow(shop, first, count):
    rows = numbers(count, first)
    shop.sql(f"INSERT INTO contract SELECT n, 70, NULL, 1 FROM {rows}")
    shop.sql(f"INSERT INTO share SELECT n, n, 'Ann' FROM {rows}")
    shop.sql(f"INSERT INTO line SELECT n, n, 1 FROM {rows}")


def verdict_of(pin, session):
    """None if the transaction must be retried."""
    try:
        return pin.verify(session)
    except pymysql.MySQLError as error:
        assert "retry the transaction" in error.args[1]
        return None


def settled(pin, session):
    """After two transactions, a session of MySQL reads the catalog only after DDL."""
    assert [pin.verify(session) for _ in range(3)] == ["intact"] * 3
    return pin


def cost_of_check(shop, pin):
    """The rows read and the statements run."""
    counters = "SHOW SESSION STATUS WHERE variable_name LIKE 'Handler_read%' OR variable_name LIKE 'Com_%'"
    before = shop.sql(counters)
    assert pin.verify(shop.sql) == "intact"
    used = [
        (name, int(new) - int(old))
        for (name, old), (_, new) in zip(before, shop.sql(counters), strict=True)
        if old != new
    ]
    return [sum(count for name, count in used if name.startswith(kind)) for kind in ("Handler", "Com")]


@pytest.mark.parametrize("is_whole", [False, True])
def test_check__costs_the_same_for_few_rows_and_many(bare_shop, is_whole):
    shop, costs = bare_shop, []
    shop.database.script(LABELS + CASCADE)
    shop.guard()
    shop.pins("SET timestamp = UNIX_TIMESTAMP() + 5")  # a table that was just created gets a closer look
    for first, count in ((10, 30), (40, 3000)):
        grow(shop, first, count)
        pin = shop.pin().take(None if is_whole else range(10, first + count))
        costs.append(min(cost_of_check(shop, pin) for _ in range(2)))
        assert pin.close() == "unchanged"
    (rows, statements), (more_rows, more_statements) = costs
    assert more_rows <= rows + 10 and more_statements == statements and more_rows < count


@pytest.fixture(name="mysql_shop")
def fixture_mysql_shop(bare_shop):
    if bare_shop.database.server.is_mariadb:
        pytest.skip("MariaDB does not prepare a statement again after all DDL")
    return bare_shop


def test_check__runs_as_many_statements_for_five_tables_as_for_one(mysql_shop):
    shop, costs = mysql_shop, []
    for words in (GUARD[:5], GUARD):
        shop.guard(*words)
        costs.append(cost_of_check(shop, pin := settled(shop.pin().take([1]), shop.sql))[1])
        assert pin.close() == "unchanged"
    assert costs[0] == costs[1]


@pytest.mark.parametrize("has_rows", [False, True])
def test_table__that_is_swapped_after_the_snapshot_fails_that_commit_and_the_next(mysql_shop, has_rows):
    shop = mysql_shop
    shop.database.script("CREATE TABLE next LIKE line; INSERT INTO next VALUES (1, 1, 200)")
    shop.sql(f"DELETE FROM line WHERE NOT {has_rows}")
    shop.guard()
    results, newcomer = shop.session(), shop.session()
    pin = settled(shop.pin().take([1]), results)
    for session in (results, newcomer):
        session.begin()("SELECT * FROM payout")
    shop.sql("RENAME TABLE line TO old, next TO line")
    assert pin.verify(results) == "changed"
    for _ in range(3):  # its snapshot may hide the swap, however often it asks
        pin.verify(newcomer)
    for session in (results, newcomer):
        session("ROLLBACK")
        assert pin.verify(session) == "changed"


def test_cascade__that_the_guard_does_not_know_is_sought_at_every_commit(shop):
    shop.database.script(LABELS + CASCADE)
    pin = settled(shop.pin().take([1]), shop.sql)
    shop.sql("UPDATE payee SET name = 'Anne' WHERE name = 'Ann'")
    assert pin.verify(shop.sql) == "changed"


def test_harmless_migration__costs_a_session_one_digest(shop):
    grow(shop, 10, 2000)
    pin = shop.pin().take(None)
    shop.sql("ALTER TABLE share ADD pct int")
    assert cost_of_check(shop, pin)[0] > 6000 and cost_of_check(shop, pin)[0] < 1000
    shop.sql("TRUNCATE line")
    assert pin.verify(shop.sql) == "changed"


@pytest.mark.parametrize("ids", [[1], None])
def test_changes_without_a_trigger__fail_the_next_commit(shop, ids):
    shop.database.script(LABELS + "UPDATE contract SET rate = 70.25")
    for change in (
        "TRUNCATE track",
        "ALTER TABLE contract MODIFY rate decimal(5, 1)",
        "ALTER TABLE line DROP amount, ADD amount bigint",
        f"{CASCADE}; UPDATE payee SET name = 'Anne' WHERE name = 'Ann'",
        "DELETE FROM label",
    ):
        pin = settled(shop.pin().take(ids), shop.sql)
        shop.database.script(change)
        assert pin.verify(shop.sql) == pin.close() == "changed", change


@pytest.mark.parametrize("has_snapshot", [False, True])
@pytest.mark.parametrize(
    ("seconds", "change"),
    [
        (0, "ALTER TABLE contract MODIFY rate decimal(5, 1)"),
        (0, f"{CASCADE}; UPDATE payee SET name = 'Anne' WHERE name = 'Ann'"),
        (9, "ALTER TABLE line DROP amount, ADD amount int"),
    ],
)
def test_migration__that_began_before_the_seal_or_keeps_the_columns_fails_the_next_commit(
    shop, seconds, change, has_snapshot
):
    """MySQL dates a table by the second in which its last ALTER TABLE began, which may be that of the one before."""
    if shop.database.server.is_mariadb:
        pytest.skip("MariaDB dates a table by its file")
    shop.database.script(LABELS + "UPDATE contract SET rate = 70.25")
    table = change.split()[2]
    dated = "SELECT UNIX_TIMESTAMP(create_time) FROM information_schema.tables WHERE table_schema = DATABASE()"
    ((altered,),) = shop.sql(f"{dated} AND table_name = %s", table)
    shop.pins("SET timestamp = UNIX_TIMESTAMP() + 5")
    pin, results = shop.pin().take([1]), shop.session()
    if has_snapshot:
        results.begin()("SELECT * FROM payout")
    shop.database.script(f"SET timestamp = {altered + seconds}; {change}")
    if has_snapshot and verdict_of(pin, results) == "intact":  # then it must still read the values of the seal
        assert results(
            "SELECT rate, payee, amount FROM contract, share, line WHERE contract.id + share.id + line.id = 3"
        ) == [(70.25, "Ann", 100)]
    results("COMMIT")
    assert pin.verify(results) == "changed"


@pytest.mark.parametrize(("rebuild", "verdict"), [("OPTIMIZE TABLE", "intact"), ("TRUNCATE", "changed")])
def test_rebuild__after_the_snapshot_is_judged_by_the_next_transaction(shop, rebuild, verdict):
    pin, results = shop.pin().take([1]), shop.session().begin()
    results("SELECT * FROM payout")
    results("INSERT INTO payout (amount) VALUES (1)")
    shop.sql(f"{rebuild} line")
    assert verdict_of(pin, results) in (None, verdict)
    results("ROLLBACK")
    assert (pin.verify(results), pin.close()) == (verdict, verdict.replace("intact", "unchanged"))


def test_trigger__that_was_away_for_an_edit_fails_the_next_commit(shop):
    pin = settled(shop.pin().take([1]), shop.sql)
    name = next(row[0] for row in shop.sql("SHOW TRIGGERS LIKE 'contract'") if row[1] == "UPDATE")
    text = shop.sql(f"SHOW CREATE TRIGGER {name}")[0][2]
    for statement in (f"DROP TRIGGER {name}", "UPDATE contract SET rate = 1", text):
        shop.sql(statement)
    assert pin.verify(shop.sql) == "changed"


def test_truncate__is_found_under_every_kind_of_key(empty_shop):
    shop = empty_shop
    kinds = {"varchar(9) CHARACTER SET euckr": "'계''약'", "varbinary(9)": "x'00ff'", "date": "'2026-06-01'"}
    kinds |= {"decimal(30, 2)": "1234567890123456789012.5", "enum('a', 'b')": "'b'"}
    shop.sql("CREATE TABLE root (id int PRIMARY KEY, rate int)")
    shop.sql("INSERT INTO root VALUES (1, 0)")
    links = []
    for no, (kind, value) in enumerate(kinds.items()):
        shop.database.script(f"""
            ALTER TABLE root ADD k{no} {kind} DEFAULT {value};
            CREATE TABLE t{no} (`k'``` {kind}, KEY (`k'```)); INSERT INTO t{no} VALUES ({value})""")
        links += ["--reference", f"t{no}(`k'```)=root(k{no})"]
    shop.guard("root", "--type", "contract", "--columns", "rate", *links)
    for no in range(len(kinds)):
        pin = shop.pin().take([1])
        shop.sql(
            shop.sql("SELECT rows_sql FROM lease_guard.witness WHERE fence = %s", pin.fence)[0][0].replace(
                "FROM probe", "FROM lease_guard.probe"
            )
        )
        assert shop.sql("SELECT @lease_guard_result") == [(1,)]
        shop.sql(f"TRUNCATE t{no}")
        assert pin.verify(shop.sql) == pin.close() == "changed"


def test_exchanged_partition__fails_the_next_commit(empty_shop):
    shop = empty_shop
    shop.database.script("""
        CREATE TABLE contract (id int PRIMARY KEY, rate int) PARTITION BY HASH (id) PARTITIONS 2;
        CREATE TABLE next (id int PRIMARY KEY, rate int);
        INSERT INTO contract VALUES (1, 70), (2, 70); INSERT INTO next VALUES (2, 60)""")
    assert "partitions" in shop.guard(*GUARD[:5])[-1]["detail"]
    is_mariadb = shop.database.server.is_mariadb
    assert ("each commit" in shop.leasectl("guard", "check").check(YES).err) == is_mariadb
    shop.sql(f"INSERT INTO contract SELECT n, 70 FROM {numbers(3000, 3)}")
    pin = shop.pin().take(None)
    assert [cost_of_check(shop, pin)[0] > 3000 for _ in range(4)] == [True, True, is_mariadb, is_mariadb]
    shop.sql("ALTER TABLE contract EXCHANGE PARTITION p0 WITH TABLE next")
    assert pin.verify(shop.sql) == "changed"


def test_cascade__is_rejected_where_it_starts_and_only_if_it_would_arrive(shop):
    shop.database.script(LABELS + CASCADE)
    found = shop.leasectl("guard", "check", "-o", "json").check(NO).json
    assert "cascade_not_guarded" in [line["code"] for line in found]
    before = shop.pin().take([1])
    assert before.close() == "unchanged"

    shop.guard()
    assert "cascade_not_guarded" not in shop.findings()
    pin = shop.pin().take([1])
    edits = ["DELETE FROM payee WHERE name = '{0}'", "UPDATE payee SET name = 'Cy' WHERE name = '{0}'"]
    edits += ["DELETE FROM label WHERE id = {1}", "UPDATE payee SET label_id = NULL WHERE name = '{0}'"]
    for edit in edits:
        assert shop.sql.refusal(edit.format("Ann", 1)).startswith("contract/1 is in use"), edit
        assert shop.sql.tries(edit.format("Bo", 2)), edit
    assert shop.sql.tries("UPDATE payee SET memo = 'seen'") and shop.sql.tries("INSERT INTO label VALUES (3)")
    assert (pin.digest, pin.close(), len(shop.sql("SHOW TRIGGERS LIKE 'label'"))) == (before.digest, "unchanged", 1)
    shop.leasectl("guard", "remove", "contract").check(YES)
    assert shop.sql("SHOW TRIGGERS") == []


def test_cascade__that_is_open_when_a_pin_begins_is_followed(bare_shop):
    shop = bare_shop
    shop.database.script(LABELS + CASCADE)
    shop.guard()
    editor, pin = shop.session().begin(), shop.pin()
    editor("UPDATE payee SET name = 'Anne' WHERE name = 'Ann'")
    assert (pin.open(), pin.rows([1])) == ("intact", "busy")
    editor("COMMIT")
    assert pin.rows([1]) == "pinned" and not shop.sql.tries("DELETE FROM payee WHERE name = 'Anne'")


def test_cascades__through_cycles_second_links_and_shared_columns(empty_shop):
    shop = empty_shop
    shop.database.script(f"""
        CREATE TABLE clerk (id int PRIMARY KEY);
        CREATE TABLE legacy (id int PRIMARY KEY);
        CREATE TABLE contract (id int PRIMARY KEY, rate int, up int, clerk int,
                               FOREIGN KEY (up) REFERENCES contract (id) ON DELETE CASCADE,
                               FOREIGN KEY (clerk) REFERENCES clerk (id) ON DELETE SET NULL);
        CREATE TABLE swap (a int, b int, FOREIGN KEY (a) REFERENCES contract (id) ON DELETE CASCADE,
                           FOREIGN KEY (b) REFERENCES contract (id) ON DELETE CASCADE);
        CREATE TABLE note (about int, FOREIGN KEY (about) REFERENCES legacy (id) ON UPDATE CASCADE);
        INSERT INTO clerk VALUES (1); INSERT INTO legacy VALUES (30); INSERT INTO note VALUES (30);
        INSERT INTO contract SELECT n, 70, IF(n BETWEEN 2 AND 12, n - 1, NULL), 1 FROM {numbers(20)} ORDER BY n;
        INSERT INTO swap VALUES (12, 19)""")
    shop.guard(*GUARD[:5], "--child", "swap", "--child", "note(about)")
    pin = shop.pin().take([12])
    deletable = [id for id in (1, 11, 19, 20) if shop.sql.tries(f"DELETE FROM contract WHERE id = {id}")]
    assert deletable == [20] and shop.sql.tries("UPDATE contract SET rate = 1 WHERE id <> 12")
    assert shop.sql.tries("DELETE FROM clerk") and shop.sql("SHOW TRIGGERS LIKE 'clerk'") == []
    assert not shop.sql.tries("UPDATE legacy SET id = 12")
    assert "cascade_not_guarded" not in shop.findings() and pin.close() == "unchanged"


@pytest.mark.parametrize("is_fenced", [False, True])
def test_prepared_result__holds_up_endings_and_late_edits(shop, is_fenced):
    shop.sql("CREATE TABLE paid (fence bigint)")
    if is_fenced:
        shop.leasectl("guard", "fence", "paid").check(YES)
    pin, results, editor, successor = shop.pin().take([1], ttl_ms=0), shop.session(), shop.session(), shop.pin()
    assert pin.extend(2000) == "intact"
    results("XA START 'r'")
    assert is_fenced or pin.verify(results) == "intact"
    for statement in (f"INSERT INTO paid VALUES ({pin.fence})", "XA END 'r'", "XA PREPARE 'r'"):
        results(statement)
    try:
        editor("SET innodb_lock_wait_timeout = 1")
        shop.await_expiry(pin)
        with pytest.raises(pymysql.MySQLError, match="Lock wait"):
            editor("UPDATE contract SET rate = 60 WHERE id = 1")
        assert (pin.extend(700_000), successor.open(), successor.rows([1])) == ("intact", "intact", "busy")
        assert shop.pins("CALL lease_guard.revoke_pin(%s)", pin.run)[0][0] == "busy"
    finally:
        results("XA COMMIT 'r'")
    assert shop.pins("CALL lease_guard.revoke_pin(%s)", pin.run) == [("revoked", "1")]
