"""A pin waits only for the transactions that were open when it began, and keeps its rows until its close has ended."""

from concurrent.futures import ThreadPoolExecutor

import pytest

from mysql_guard import numbers
from waiting import eventually

PART = 1000


class Traffic:
    """Two editors of rows that no pin has. One of them has an open transaction at all times."""

    def __init__(self, shop, edit, first):
        self.sessions, self.edit, self.row = [shop.session(), shop.session()], edit, first
        self.step()

    def step(self):
        self.row += 1
        self.sessions.reverse()
        self.sessions[0].begin()(self.edit.format(self.row))
        self.sessions[1]("COMMIT")

    def insist(self, call, expected):
        """Returns how often the call was busy."""
        for busy in range(5):
            if (outcome := call()) != "busy":
                assert outcome == expected
                return busy
            self.step()
        raise AssertionError("the pin starves")


@pytest.mark.parametrize("parts", [2, 8])
def test_large_pin__waits_once_whatever_its_size(shop, parts):
    rows = numbers(parts * PART + 100, 10)
    shop.sql(f"INSERT INTO contract SELECT n, 70, NULL, NULL FROM {rows}")
    shop.sql(f"INSERT INTO share SELECT n, n, 'Ann' FROM {rows}")
    traffic = Traffic(shop, "UPDATE contract SET rate = 1 WHERE id = {}", parts * PART + 10)
    pin = shop.pin()
    assert pin.open() == "intact"
    for first in range(10, parts * PART, PART):
        assert pin.rows(range(first, first + PART)) == "pinned"
        traffic.step()
    assert traffic.insist(lambda: pin.seal(parts), "intact") <= 1
    for row in (10, parts * PART + 9):
        assert not shop.sql.tries(f"UPDATE contract SET rate = 1 WHERE id = {row}")
        assert not shop.sql.tries(f"INSERT INTO line VALUES (9, {row}, 1)")


def test_whole_table__waits_once_under_edits_of_references(shop):
    shop.sql(f"INSERT INTO album SELECT n, 1 FROM {numbers(1200, 10)}")
    shop.guard("payout", "--type", "payout", "--columns", "amount")
    shop.sql("INSERT INTO payout VALUES (1, 1)")
    traffic, pin = Traffic(shop, "UPDATE album SET price = 2 WHERE id = {}", 10), shop.pin()
    assert pin.open() == "intact"
    assert traffic.insist(lambda: pin.rows(None), "pinned") == 1
    traffic.edit = "UPDATE album SET price = 3 WHERE id BETWEEN {0} * 50 AND {0} * 50 + 48"  # locks all gaps of the pin
    traffic.step()
    assert traffic.insist(lambda: pin.rows([1], "payout"), "pinned") <= 2
    assert traffic.insist(lambda: pin.seal(2), "intact") <= 1
    edits = "DELETE FROM payout", "DELETE FROM track WHERE id = 2", "UPDATE contract SET rate = 1 WHERE id = 3"
    assert not any(map(shop.sql.tries, edits))


def test_seal__finds_what_was_edited_after_its_part(shop):
    shop.sql(f"INSERT INTO contract SELECT n, 70, NULL, NULL FROM {numbers(PART, 4)}")
    pin, other = shop.pin(), shop.pin()
    assert (pin.open(), pin.rows([1]), pin.rows(range(4, PART + 4))) == ("intact", "pinned", "pinned")
    editor = shop.session().begin()
    editor("UPDATE share SET contract_id = 1 WHERE id = 2")
    assert pin.seal(2) == "busy"
    editor("COMMIT")
    assert pin.seal(2) == "intact" and not shop.sql.tries("DELETE FROM line WHERE id = 2")
    assert pin.close() == "unchanged"

    assert (other.open(), other.rows(range(4, PART + 4))) == ("intact", "pinned")
    shop.sql("DELETE FROM contract WHERE id = 7")
    assert (other.seal(), other.detail) == ("unknown", "contract/7")


def test_edit__after_the_expiry_waits_for_a_close_that_is_comparing(shop):
    pin, editor = shop.pin().take([1], ttl_ms=0), shop.session()
    editor("SET innodb_lock_wait_timeout = 60")
    slow = " + GET_LOCK('digest', 60) - 1 INTO "
    shop.sql("UPDATE lease_guard.part SET digest_sql = REPLACE(digest_sql, ' INTO ', %s)", slow)
    shop.sql("DO GET_LOCK('digest', 0)")
    running = "SELECT 1 FROM information_schema.processlist WHERE id <> CONNECTION_ID() AND info LIKE %s"
    with ThreadPoolExecutor() as pool:
        verdict = pool.submit(pin.close)
        eventually(lambda: shop.sql(running, "%GET_LOCK%"), what="the close computes the digest")
        edit = pool.submit(editor, "UPDATE contract SET rate = 60 WHERE id = 1")
        eventually(
            lambda: edit.done() or shop.sql(running, "%JOIN lease_guard.late_edit%"), what="the edit has met the pin"
        )
        shop.sql("DO RELEASE_LOCK('digest')")
        assert (verdict.result(), edit.result()) == ("unchanged", [])
