"""The MySQL gate, loaded on its own with the command-line client."""

import concurrent.futures
import json
import pathlib
import uuid

import pymysql
import pytest

from mysql_guard import load
from waiting import eventually

pytestmark = pytest.mark.default

GATE = pathlib.Path(__file__).parents[3] / "sql/mysql/gate.sql"
WAITING = "SELECT 1 FROM information_schema.processlist WHERE info LIKE 'INSERT INTO resource%'"


@pytest.fixture
def gate(empty_shop):
    load(empty_shop.database, GATE.read_text())
    empty_shop.sql("CREATE TABLE payout (amount int)")
    return empty_shop


def claim(fence):
    return str(uuid.UUID(int=fence + 0xA00))


def admit(session, resource, fence, effect=None, claim_id=None):
    return session("CALL lease_gate.admit(%s, %s, %s, %s)", resource, fence, claim_id or claim(fence), effect)[0][0]


def test_verdicts__are_stale_duplicate_admit_in_this_order(gate):
    for arguments, verdict in (
        (("파일/1", 5, "settle"), "admit"),
        (("파일/1", 5, "settle"), "duplicate"),
        (("파일/1", 5, "Settle"), "admit"),
        (("파일/1", 5, None, claim(5).upper()), "admit"),
        (("파일/1", 5, None, claim(6)), "stale"),
        (("파일/1", 4, "settle"), "stale"),
        (("파일/1 ", 4), "admit"),
        (("파일/1", 6, "settle"), "duplicate"),
        (("파일/1", 5), "stale"),
    ):
        assert admit(gate.sql, *arguments) == verdict, arguments
    gate.sql("BEGIN")
    assert admit(gate.sql, "파일/1", 7, "undone") == "admit"
    gate.sql("ROLLBACK")
    load(gate.database, GATE.read_text())
    assert [admit(gate.sql, "파일/1", 6, effect) for effect in ("undone", "settle")] == ["admit", "duplicate"]

    each = gate.sql("CALL lease_gate.admit_each(%s, 5, %s, 'e')", json.dumps(["b", "파일/1", "a", "b"]), claim(5))
    assert each == [(1, "b", "admit"), (2, "파일/1", "stale"), (3, "a", "admit"), (4, "b", "duplicate")]
    assert gate.sql("CALL lease_gate.require_each('[]', 5, %s, NULL)", claim(5)) == []


def test_require__ends_the_transaction_of_a_stale_holder(gate):
    admit(gate.sql, "b", 6)
    worker = gate.session(autocommit=False)
    for call in ("require('b'", """require_each('["a", "b"]'"""):
        worker("INSERT INTO payout VALUES (1)")
        assert worker.refusal(f"CALL lease_gate.{call}, 5, '{claim(5)}', 'e')") == "stale: fence 5 of b is outdated"
        with pytest.raises(pymysql.MySQLError, match="READ ONLY"):
            worker("INSERT INTO payout VALUES (2)")
        worker("COMMIT")
    assert gate.sql.refusal(f"CALL lease_gate.require('b', 5, '{claim(5)}', NULL)")
    gate.sql("INSERT INTO payout VALUES (3)")
    assert (gate.sql("SELECT * FROM payout"), admit(gate.sql, "a", 1, "e")) == ([(3,)], "admit")


def test_one_fence__writes_in_parallel_and_a_successor_sees_all_its_writes(gate):
    admit(gate.sql, "run", 5)
    partitions, successor = [gate.session().begin(), gate.session().begin()], gate.session().begin()
    for number, partition in enumerate(partitions):
        assert admit(partition, "run", 5, f"chunk {number}") == "admit"
        partition("INSERT INTO payout VALUES (1)")
    successor("SET innodb_lock_wait_timeout = 60")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        verdict = pool.submit(admit, successor, "run", 6, "chunk 1")
        eventually(lambda: gate.sql(WAITING), what="the successor waits")
        for partition in partitions:
            partition("COMMIT")
        assert verdict.result() == "duplicate"
    assert successor("SELECT COUNT(*) FROM payout") == [(2,)]


def test_floors__never_fall_and_let_the_gate_forget(gate):
    for resource, fence in (("a", 5), ("b", 6), ("c", 7), ("d", 20)):
        admit(gate.sql, resource, fence, "e")
    assert gate.sql("""CALL lease_gate.raise_floor('["a", "x", "b", "a"]', '[8, 3, null, 7]')""") == [(2,)]
    assert gate.sql("""CALL lease_gate.raise_floor('["a"]', '[6]')""") == [(0,)]
    assert [admit(gate.sql, *entry) for entry in (("a", 7), ("x", 2), ("b", 6))] == ["stale", "stale", "admit"]

    assert gate.sql("CALL lease_gate.expire(10, '[6, 7]', NULL, 100)")[0][1] == 0
    rounds = [gate.sql("CALL lease_gate.expire(9, '[5, 6]', '9000-01-01', 1)") for _ in range(3)]
    assert rounds == [[(1, 1)], [(1, 1)], [(0, 0)]]
    assert gate.sql("SELECT resource FROM lease_gate.resource ORDER BY 1") == [(b"b",), (b"d",)]
    assert [fence for fence in range(4, 11) if admit(gate.sql, f"new{fence}", fence) == "admit"] == [6, 10]
    assert admit(gate.sql, "b", 6, "e") == "duplicate"
    gate.sql("CALL lease_gate.purge(21, '9000-01-01', 100)")
    for table in ("resource", "passage", "effect"):
        assert gate.sql(f"SELECT * FROM lease_gate.{table}") == []
    assert admit(gate.sql, "d", 20) == "stale"


def test_invalid_arguments__and_downgrades_are_refused(gate):
    for call in (
        f"admit(NULL, 1, '{claim(1)}', NULL)",
        f"admit(REPEAT('가', 434), 1, '{claim(1)}', NULL)",
        f"admit('a', 1, '{claim(1)}', '')",
        f"admit('a', 9007199254740992, '{claim(1)}', NULL)",
        "require('a', 1, 'claim', NULL)",
        f"admit_each('a', 1, '{claim(1)}', NULL)",
        f"""admit_each('["a", null]', 1, '{claim(1)}', NULL)""",
        """raise_floor('["a"]', '[1, 2]')""",
        """raise_floor('["a"]', '[-1]')""",
        "expire(5, '[5]', NULL, 1)",
        "purge(5, NULL, 0)",
    ):
        assert gate.sql.refusal(f"CALL lease_gate.{call}").startswith("invalid gate arguments"), call
    assert gate.sql("SELECT * FROM lease_gate.resource") == []
    gate.sql("INSERT INTO lease_gate.version VALUES (99)")
    with pytest.raises(AssertionError, match="LE102"):
        load(gate.database, GATE.read_text())


def test_forget__passes_over_a_row_that_an_effect_holds(gate):
    for resource in ("a", "b"):
        admit(gate.sql, resource, 5)
    holder = gate.session().begin()
    holder("SELECT 1 FROM lease_gate.resource WHERE resource = 'a' FOR UPDATE")
    gate.sql("SET sql_safe_updates = 1")
    gate.sql("CALL lease_gate.purge(6, NULL, 100)")
    assert gate.sql("SELECT resource, @@sql_safe_updates FROM lease_gate.resource") == [(b"a", 1)]
