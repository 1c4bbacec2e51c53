"""lease-royalty when the result of its finish is lost."""

import pytest

from royalty import LeaseRoyalty, Royalty


@pytest.mark.parametrize("language", ["c"])
def test_lost_finish__is_settled_from_the_duplicate(place, mirror):
    royalty = Royalty(place.database).load()
    royalty.story("a")
    place.ctl("guard", "add", "royalty.track_contract", "--type", "track-contract", "--columns", "payee,rate")
    mirror.lose_first(lambda record: record.outcome == "finished")
    run = LeaseRoyalty(place, royalty, "july", contracts="track-contract/a", topic_prefix=mirror.prefix).start()
    status, said = run.wait()
    assert (status, said["basis"], royalty.settlement("july")[0]) == (0, "unchanged", "settled")
    assert mirror.lost
