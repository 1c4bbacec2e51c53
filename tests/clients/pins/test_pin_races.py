"""A sample of test_pin_races_in_full.py, on databases apart from the coordinator's."""

from holders import PythonHolder
from races import Race, interleave, interleavings, new_chance


def test_interleavings__let_no_edit_pass(client, shop):
    chance = new_chance()
    interleave(PythonHolder(client, shop), shop, chance.sample(interleavings(shop), 8), chance)


def test_race__commits_no_result_over_changed_rows(client, shop):
    Race(PythonHolder(client, shop), client, shop, new_chance()).play(lambda race: race.has_seen(20)).check()
