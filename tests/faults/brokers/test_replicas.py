"""A topic that is added later has as many replicas as the first ones, whatever the broker's default is."""

from leasectl import YES, Leasectl, small_topics


def test_new_topic__gets_the_replicas_of_the_results(bare_wide_place):
    place = small_topics(bare_wide_place, copies=2)
    ctl = Leasectl.of(place)
    ctl("kind", "add", "transfers", "--mode", "pool").check(YES)
    ctl("kind", "add", "chosen", "--mode", "pool", "--replicas", "3").check(YES)
    ctl("topics", "apply", "--kind", "later").check(YES)
    replicas = {row["topic"]: row["replicas"] for row in ctl("topics", "--kind", "later", "-o", "json").json}
    assert [replicas[f"{place.prefix}{kind}.events"] for kind in ("transfers", "chosen", "later")] == [2, 3, 2]
