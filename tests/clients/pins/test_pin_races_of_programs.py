"""Interleavings and the random race through a Spring application and `leasectl run`. Replay with LEASE_TEST_SEED."""

import contextlib

import pytest

from holders import JavaHolder, ScriptHolder
from races import Race, interleave, interleavings, new_chance


@pytest.fixture(scope="module", params=["java", "script"])
def program(request, place, shop):
    if request.param == "script":
        yield ScriptHolder(place, shop)
    else:
        with contextlib.closing(JavaHolder(place, shop)) as holder:
            yield holder


def test_program__lets_no_edit_pass(program, shop):
    chance = new_chance()
    interleave(program, shop, chance.sample(interleavings(shop), 80), chance)


def test_program__commits_no_result_over_changed_rows(program, client, shop):
    Race(program, client, shop, new_chance()).play(lambda race: race.has_seen(200)).check()


def test_program__commits_wrong_results_without_verify(program, client, shop):
    with shop.without_verify():
        assert Race(program, client, shop, new_chance()).play(Race.wrong_claims).wrong_claims()
