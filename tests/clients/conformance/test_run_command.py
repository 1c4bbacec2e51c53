"""leasectl run when results are lost or out of order."""

import pytest

from leasectl import YES, Leasectl

pytestmark = pytest.mark.parametrize("language", ["c"])


@pytest.fixture
def run(place, mirror, name):
    ctl = Leasectl.of(place, topic_prefix=mirror.prefix)
    return lambda *options: ctl("run", f"settlement/{name}", *options, "--", "true")


def test_lost_finish__is_answered_with_the_basis(run, mirror):
    mirror.lose_first(lambda record: record.outcome == "finished")
    assert "changed" not in run("--resource", "album/1").check(YES).err and mirror.lost
    mirror.lost.clear()
    assert run().check(YES).err == "" and mirror.lost


def test_unguarded__is_reported_if_the_result_follows_the_grant_or_is_lost(run, mirror):
    pair = []

    def grant_first(record):
        if record.topic != "lease.grants" and record.outcome != "granted":
            return [record]
        pair.append(record)
        return sorted(pair, key=lambda one: one.topic) if len(pair) == 2 else []

    mirror.rule = grant_first
    assert "no guard blocks edits of album" in run("--resource", "album/1").check(YES).err
    mirror.lose_first(lambda record: record.topic == "lease.results" and record.outcome == "granted")
    assert "whether its resources are guarded" in run("--resource", "album/1").check(YES).err
