"""An edit against a pin, in both orders, at each isolation level and with snapshots of each age.

If the edit is first, the pin must be busy until it ends. If the pin is first, the edit must be rejected even from a
snapshot that does not show the pin. Otherwise a run would read rows that change under it.
"""

import concurrent.futures
import threading

import pymysql
import pytest

from mysql_fixtures import chosen_flavor, running_server
from mysql_guard import LEVELS, Pin
from waiting import eventually

EDITS = [
    "UPDATE contract SET rate = rate + 1 WHERE id = 1",
    "DELETE FROM contract WHERE id = 1",
    "INSERT INTO share VALUES (9, 1, 'Cy')",
    "UPDATE share SET contract_id = 1 WHERE id = 2",
    "DELETE FROM share WHERE id = 1",
    "INSERT INTO line VALUES (9, 1, 1)",
    "UPDATE line SET share_id = 1 WHERE id = 2",
    "UPDATE album SET price = price + 1 WHERE id = 1",
    "UPDATE track SET album_id = 1 WHERE id = 2",
]
UNRELATED = "UPDATE contract SET rate = rate + 1 WHERE id = 2"
SNAPSHOT = "SELECT * FROM payout"
LOCK_WAIT_TIMEOUT = 1205
# MariaDB 11.6 and later have innodb_snapshot_isolation by default, and many MariaDB servers log in MIXED format.
MARIADB_OPTIONS = [(), ("--innodb-snapshot-isolation=ON", "--log-bin=log", "--binlog-format=MIXED")]


@pytest.fixture(scope="module", params=MARIADB_OPTIONS if chosen_flavor() == "mariadb" else [()], ids=len)
def any_mysql_server(request):
    with running_server(chosen_flavor(), *request.param) as server:
        yield server


@pytest.mark.parametrize("level", LEVELS)
def test_edit_and_pin__exclude_each_other_in_both_orders(shop, level):
    editor = shop.session()
    for ids, edits in (([1], EDITS), (None, EDITS[2::3])):
        for edit in edits:
            editor.begin(level)(edit)
            pin = shop.pin()
            assert (pin.open(), pin.rows(ids)) == ("intact", "busy"), edit
            editor("ROLLBACK")
            editor.begin(level)(SNAPSHOT)
            assert (pin.rows(ids), pin.seal()) == ("pinned", "intact"), edit
            for _age in ("older than the pin", "newer"):
                assert editor.refusal(edit), edit
                assert pin.extend(700_000) == "intact"
                editor("ROLLBACK")
                editor.begin(level)
            editor("ROLLBACK")
            assert pin.close() == "unchanged"


@pytest.mark.parametrize("level", LEVELS)
def test_open_transactions__leave_other_rows_and_pins_alone(shop, level):
    editor, results, earlier = shop.session(), shop.session(), shop.pin()
    editor.begin(level)(SNAPSHOT)
    pin = shop.pin().take([1])
    editor(UNRELATED)
    assert pin.verify(results.begin(level), compares=False) == "intact"
    assert pin.extend(700_000) == "intact"
    assert earlier.open() == "intact"
    assert shop.pin().take([3]).close() == "unchanged"
    assert pin.verify(results, compares=False) == "intact"


@pytest.mark.parametrize("level", LEVELS)
def test_result_and_late_edit__exclude_each_other_in_both_orders(shop, level):
    editor, results = shop.session(), shop.session()
    editor("SET innodb_lock_wait_timeout = 1")
    shop.age_terms(pin := shop.pin().take([1]))
    assert pin.verify(results.begin(level), compares=False) == "intact"
    with pytest.raises(pymysql.MySQLError) as waited:
        editor(EDITS[0])
    assert waited.value.args[0] == LOCK_WAIT_TIMEOUT
    results("COMMIT")

    results.begin(level)(SNAPSHOT)
    results("SET innodb_lock_wait_timeout = 60")
    editor.begin(level)(EDITS[0])
    waiting = (
        "SELECT 1 FROM information_schema.processlist WHERE id <> CONNECTION_ID() AND info LIKE '%FROM late_edit%'"
    )
    with concurrent.futures.ThreadPoolExecutor() as pool:
        verdict = pool.submit(pin.verify, results, compares=False)
        eventually(lambda: verdict.done() or shop.sql(waiting), what="verify waits")
        editor("COMMIT")
        assert verdict.result() == "changed"


def test_relatives__that_arrive_while_a_pin_is_busy_are_frozen_too(shop):
    editor, pin = shop.session().begin(), shop.pin()
    editor("UPDATE share SET contract_id = 1 WHERE id = 2")
    editor("UPDATE contract SET album_id = 2 WHERE id = 1")
    assert (pin.open(), pin.rows([1])) == ("intact", "busy")
    editor("COMMIT")
    assert pin.rows([1]) == "pinned"
    assert not editor.tries("DELETE FROM line WHERE id = 2")
    assert not editor.tries("DELETE FROM track WHERE id = 2")

    editor.begin()("DELETE FROM contract WHERE id = 3")
    assert pin.rows([3]) == "busy"
    editor("COMMIT")
    assert pin.rows([3]) == "unknown"


def test_overlapping_edits__do_not_starve_a_pin_and_never_deadlock(shop):
    """At least one of the editors has an open transaction on contract 1 nearly all the time."""
    stop = threading.Event()

    def edit(session, number):
        session("SET innodb_lock_wait_timeout = 60")
        while not stop.is_set():
            session("BEGIN")
            if not session.refusal(f"INSERT INTO share VALUES ({number}, 1, 'Cy')"):
                session("DO SLEEP(0.2)")
            session("ROLLBACK")
            stop.wait(0.01)

    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        editors = [pool.submit(edit, shop.session(), number) for number in range(10, 14)]
        pin = Pin(shop.session())
        try:
            eventually(lambda: shop.sql("SELECT 1 FROM information_schema.processlist WHERE info LIKE 'DO SLEEP%'"))
            assert pin.open() == "intact"
            eventually(lambda: pin.rows(None) == "pinned", 60, "the table is pinned")
        finally:
            stop.set()
        for editor in editors:
            editor.result()
