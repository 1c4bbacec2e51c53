# ctest: LABEL clients,slow TIMEOUT 3600 TAKES 300
"""Every interleaving of an edit and a start, and a long random race. Replay with LEASE_TEST_SEED."""

import contextlib

from frameworks import leasehold, stack_of
from races import Race, interleave, interleavings, new_chance
from test_pin_races import client, shop  # noqa: F401


def test_every_interleaving__lets_no_edit_pass(client, shop):  # noqa: F811
    with stack_of(shop, "driver") as stack, contextlib.closing(shop.connect()) as editor:
        for case in interleavings(shop):
            interleave(client, shop, stack, editor, case)


def test_long_race__commits_no_result_over_changed_rows(client, shop):  # noqa: F811
    Race(client, shop, new_chance()).play(lambda race: race.has_seen(300)).check()


def test_checker__finds_wrong_results_without_verify(client, shop, monkeypatch):  # noqa: F811
    monkeypatch.setattr(leasehold._pin, "verify", lambda *_: None)
    assert Race(client, shop, new_chance()).play(Race.wrong_claims).wrong_claims()
