"""A pin in an application's PostgreSQL is granted although edits overlap, and the editors get no error for it."""

import contextlib
import itertools
import json
import time
from concurrent.futures import ThreadPoolExecutor, wait

import pytest

from label import EDITS
from standalone_pins import TYPE, Pin, fixture_application, fixture_editor, fixture_lane, fixture_open_session  # noqa: F401

TRIES = 30


@contextlib.contextmanager
def overlapping_edits(open_session, edit):
    """Each transaction ends after the next has made its edit, or has waited 0.3 s for that. Edits end with LE010."""
    editors, is_over = [open_session(), open_session()], []

    def hand_over():
        for turn in itertools.count(1):
            edited = pool.submit(editors[turn % 2].query, edit.format(turn % 2))
            time.sleep(0.1)
            wait([edited], 0.2)
            editors[1 - turn % 2].rollback()
            if edited.exception() or is_over:
                editors[turn % 2].rollback()
                return edited.exception()
        return None

    editors[0].query(edit.format(0))
    with ThreadPoolExecutor(2) as pool:
        ending = pool.submit(hand_over)
        try:
            yield ending
        finally:
            is_over.append(True)


@pytest.mark.parametrize(
    ("ids", "edit", "error"),
    [
        (None, "UPDATE album_contract SET rate = 2 WHERE id = 90 + {}", "LE010"),
        (["1"], "UPDATE studio SET fee = 2 WHERE id = 90 + {}", None),
    ],
)
def test_pin__is_granted_under_overlapping_edits(lane, open_session, ids, edit, error):
    lane.query("INSERT INTO album_contract (id) VALUES (90), (91); INSERT INTO studio (id) VALUES (90), (91)")
    lane.commit()
    pin = Pin(lane)
    assert pin.call("open_pin", pin.run, "host-a", 600_000) == "intact"
    with overlapping_edits(open_session, edit) as ending:
        for _ in range(TRIES):
            if (outcome := pin.call("pin_rows", TYPE, ids and json.dumps(ids))) != "busy":
                break
            time.sleep(0.1)
    assert outcome == "pinned" and getattr(ending.result(), "pgcode", None) in (error, None)


def test_pin__does_not_hold_editors_up_for_one_long_transaction(lane, editor, open_session):
    editor.query(EDITS["reference of a reference"])
    pin, other = Pin(lane), open_session()
    other.query("SET lock_timeout = '1ms'")
    other.commit()
    with ThreadPoolExecutor() as pool:
        outcomes = pool.submit(lambda: [pin.take("1") for _ in range(10)])
        while not outcomes.done():
            other.query("UPDATE album_contract SET rate = rate + 1 WHERE id = 2")
            other.commit()
    assert outcomes.result() == ["busy"] * 10
