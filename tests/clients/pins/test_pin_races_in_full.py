"""Every interleaving of an edit and a start, and a long random race. Replay with LEASE_TEST_SEED."""

from holders import PythonHolder
from races import Race, interleave, interleavings, new_chance


def test_every_interleaving__lets_no_edit_pass(client, shop):
    interleave(PythonHolder(client, shop), shop, interleavings(shop), new_chance())


def test_long_race__commits_no_result_over_changed_rows(client, shop):
    Race(PythonHolder(client, shop), client, shop, new_chance()).play(lambda race: race.has_seen(300)).check()


def test_checker__finds_wrong_results_without_verify(client, shop):
    with shop.without_verify():
        assert Race(PythonHolder(client, shop), client, shop, new_chance()).play(Race.wrong_claims).wrong_claims()
