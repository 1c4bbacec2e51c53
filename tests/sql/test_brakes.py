"""Rate, budget and brake with bundles; items that kill their workers; dead items. The model has single items."""

import collections
import re

import pytest

from bundle_commands import KIND, bulk, finish, states, take
from pages import PAGES
from rules import Meanwhile, claim, command, moment, request, waits_for_a_lock


def configure(lane, kind=KIND, **settings):
    changes = ", ".join(f"{column} = %s" for column in settings)
    lane.query(f"UPDATE lease.kind SET {changes} WHERE kind = %s", (*settings.values(), kind))
    lane.commit()


def names(count, prefix="n"):
    return [f"{prefix}{number:04}" for number in range(count)]


def count(grants):
    return sum(len(grant.names) for grant in grants)


def brakes(lane):
    return lane.query("SELECT is_braked, is_over_budget FROM lease.brakes WHERE kind = %s", (KIND,))[0]


def outage(lane, answer, until):
    """Answers each grant at once, and returns the times of the calls."""
    calls, at = [], 0
    while at < until:
        grants = take(lane, 20, at)
        calls += [at] * len(grants)
        if grants:
            lane.decide(*map(answer, grants), at=at)
        at += 0 if grants else 1 if at < 40 else 30
    return calls


ANSWERS = {
    "raises": lambda grant: grant.fails(),
    "fails each item": lambda grant: finish(grant, grant.names),
    "later": lambda grant: grant.says("release", delay_ms=1000),
}


@pytest.mark.parametrize("answer", ANSWERS)
@pytest.mark.parametrize("items", [1, 1000])
def test_an_hours_outage__gets_fewer_calls_and_kills_nothing(lane, answer, items):
    configure(lane, bundle_max=1000, attempts_max=5 if answer == "later" else 25)
    lane.decide(bulk(names(items)), at=0)
    calls = outage(lane, ANSWERS[answer], 3600)
    assert len(calls) < 100 and max(collections.Counter(at // 60 for at in calls if at >= 120).values()) == 1
    assert {state for state, _ in states(lane).values()} == {"ready"} and brakes(lane) == (True, False)
    while grants := take(lane, 1000, 4000):
        lane.decide(*map(finish, grants), at=4000)
    assert {state for state, _ in states(lane).values()} == {"finished"} and brakes(lane) == (False, False)


@pytest.mark.parametrize("has_bundles", [False, True])
@pytest.mark.parametrize("items", [1, 11, 300])
def test_an_hours_outage__kills_nothing_with_the_documented_settings(lane, items, has_bundles):
    (line,) = {line for page in PAGES for line in re.findall(r"kind add files --mode pool (.*)", page.read_text())}
    line = line if has_bundles else line.partition(" --bundle")[0]
    columns = {"attempts": "attempts_max", "brake-after": "brake_after", "budget": "budget", "bundle": "bundle_max"}
    defaults = "backoff_base_ms = DEFAULT, backoff_max_ms = DEFAULT"
    lane.query(f"UPDATE lease.kind SET {defaults} WHERE kind = %s", (KIND,))
    configure(lane, **{columns[option]: int(value) for option, value in re.findall(r"--(\S+) (\S+)", line)})
    lane.decide(bulk(names(items)), at=0)
    assert len(outage(lane, ANSWERS["raises"], 3600)) < 100
    assert {state for state, _ in states(lane).values()} == {"ready"}
    while grants := take(lane, 1000, 4000):
        lane.decide(*(grant.says("finish") for grant in grants), at=4000)
    assert [state for state, _ in states(lane).values()] == ["finished"] * items


def test_a_failing_bundle__is_not_called_more_often(lane):
    configure(lane, bundle_max=1000)
    lane.decide(bulk(names(200)), at=0)
    assert outage(lane, ANSWERS["raises"], 12) == [0, *[1] * 10, 3, 5, 9]


def test_later__uses_no_attempt_and_splits_nothing(lane):
    configure(lane, bundle_max=100, attempts_max=1)
    lane.decide(bulk("abc"), at=0)
    (first,) = take(lane, 5)
    assert lane.outcomes(first.says("release", delay_ms=5000), at=0) == "released"
    assert take(lane, 5, 4.9) == [] and set(states(lane).values()) == {("ready", 0)}
    assert [grant.subject for grant in take(lane, 5, 5)] == [first.subject]


def test_items_that_always_fail__do_not_keep_new_work_waiting(lane):
    configure(lane, bundle_max=100, brake_after=1)
    lane.decide(bulk(names(50)), at=0)
    (grant,) = take(lane, 1)
    lane.decide(finish(grant, grant.names), at=0)
    lane.decide(bulk("xy"), at=5)
    (probe,) = take(lane, 9, 5)
    assert probe.names == ["x", "y"]
    lane.decide(finish(probe), at=5)
    assert len(take(lane, 9, 5)) == 9


def serve(lane, start, until):
    """Keys that begin with "bad" always fail. Returns when the others finished."""
    finished, at = {}, start
    while at < until:
        grants = take(lane, 8, at)
        for grant in grants:
            is_bad = grant.subject.lstrip("az").startswith("bad")
            lane.decide(grant.fails() if is_bad else grant.says("finish"), at=at)
            finished |= {} if is_bad else {grant.subject: at}
        at += not grants
    return finished


def brake_as_documented(lane):
    lane.query("UPDATE lease.kind SET backoff_base_ms = DEFAULT, backoff_max_ms = DEFAULT WHERE kind = %s", (KIND,))
    configure(lane, brake_after=10, attempts_max=25)


@pytest.mark.parametrize("arrival", [130, 170, 200])
def test_bad_keys__delay_a_new_item_by_five_seconds_at_most(lane, arrival):
    brake_as_documented(lane)
    lane.decide(bulk(names(100, "bad")), at=0)
    assert serve(lane, 0, arrival) == {} and brakes(lane) == (True, False)
    lane.decide(bulk(["good"]), at=arrival)
    assert "good" in serve(lane, arrival, arrival + 6)


@pytest.mark.parametrize("prefixes", [["bad"], ["bad", "zbad"]])
def test_bad_keys__do_not_hold_up_the_others_of_their_request(lane, prefixes):
    brake_as_documented(lane)
    lane.decide(bulk([*names(100, "good"), *(name for prefix in prefixes for name in names(30, prefix))]), at=0)
    assert len(serve(lane, 0, 40)) == 100


@pytest.mark.parametrize("size", [None, 2])
def test_permanent_failures__do_not_brake(lane, size):
    configure(lane, bundle_max=size, brake_after=2)
    lane.decide(bulk(names(10)), at=0)
    grants = take(lane, 10)
    lane.decide(*(finish(one, one.names, retry=False) if size else one.fails(retry=False) for one in grants), at=0)
    assert {state for state, _ in states(lane).values()} == {"dead"}
    lane.decide(bulk(names(10, "good")), at=0)
    assert count(take(lane, 10)) == 10


def test_rate__counts_the_items_of_bundles_across_workers(lane):
    configure(lane, bundle_max=100)
    lane.decide(bulk(names(100)), at=0)
    configure(lane, rate=25)
    assert [count(take(lane, 9, at)) for at in (0, 0, 0.99, 1, 1.5, 2)] == [25, 0, 0, 25, 0, 25]


@pytest.mark.default
def test_rate__can_be_below_one_a_second(lane):
    lane.decide(bulk(names(9)), at=0)
    configure(lane, rate=1, rate_per_minute=2)
    assert [len(take(lane, 9, at)) for at in (0, 0, 1, 2, 59.9, 60, 61, 62)] == [1, 0, 1, 0, 0, 1, 1, 0]


def test_rate__holds_between_two_lanes(new_lane):
    first, second, watcher = new_lane(), new_lane(), new_lane()
    configure(first, "cleanup", rate=1)
    first.decide(request("a"), request("b"), at=0)
    assert first.apply(claim("w1", 1), at=0).outcome == "granted"
    other = Meanwhile(second.outcomes, claim("w2", 1), at=0)
    waits_for_a_lock(watcher, second)
    first.commit()
    assert other.end() == "empty"


def test_budget__pauses_the_kind_until_it_is_resumed(lane):
    configure(lane, bundle_max=10, budget=25)
    lane.decide(bulk(names(100)), at=0)
    grants = take(lane, 2)
    lane.decide(grants[0].says("release", delay_ms=1), finish(grants[1]), at=0)
    assert count(take(lane, 9, 3599)) == 0 and brakes(lane) == (False, True)
    pause = lane.journal(subject=KIND)[-1]
    assert pause["event"] == "paused" and "more than 25 new items in 3600 s;" in pause["operator"]["reason"]
    assert take(lane, 9, 90000) == []
    lane.decide(command(KIND, "resume", KIND), at=90000)
    assert brakes(lane) == (False, False) and count(take(lane, 9, 90000)) == 20


def test_budget__counts_no_retry_and_nothing_older_than_its_interval(lane):
    configure(lane, bundle_max=10, budget=10)
    lane.decide(bulk(names(10)), at=0)
    lane.decide(take(lane, 1)[0].fails(), at=0)
    lane.decide(*map(finish, take(lane, 99, 1)), at=1)
    lane.decide(bulk(names(10, "m")), at=3600)
    assert count(take(lane, 9, 3600)) == 10 and brakes(lane) == (False, False)
    lane.query("UPDATE lease.spending SET at = now() - interval '62 minutes' WHERE at < %s", (moment(1000),))
    lane.query("SELECT lease.housekeep()")
    assert lane.value("SELECT count(*) FROM lease.spending") == 1


@pytest.mark.parametrize("kind", ["delivery", "cleanup"])
@pytest.mark.parametrize("attempts", [2, 3, 5])
@pytest.mark.parametrize("poison", ["a", "c"])
def test_an_item_that_kills_its_worker__dies_alone(lane, kind, attempts, poison):
    configure(lane, kind, attempts_max=attempts)
    lane.decide(*(request(name, kind=kind) for name in "abcd"), at=0)
    for turn in range(attempts + 4):
        number, at = lane.last_number(), turn * 1000
        lane.reap(at=at)
        lane.decide(claim(f"w{turn}", 9, kind=kind), at=at)
        grants = lane.grants_after(number)
        if grants and poison not in [grant.subject for grant in grants]:
            lane.decide(*(grant.says("finish") for grant in grants), at=at)
    ended = {name: state for name, (state, _) in states(lane).items()}
    assert ended == dict.fromkeys("abcd", "finished") | {poison: "dead"}


def test_a_dead_item__is_kept_and_counted_until_it_is_dismissed(lane):
    def purge():
        lane.query("SELECT lease.purge_leases(100, %s)", (moment(400 * 86400),))
        dead = "SELECT value FROM lease.watched_state WHERE metric = 'lease_items_dead' AND first_label = 'cleanup'"
        return list(states(lane)), lane.value(dead)

    lane.decide(lane.claim_one("a", at=0).fails(retry=False), at=0)
    assert purge() == (["a"], 1)
    lane.decide(command("cleanup", "dismiss", "a"), at=1)
    assert purge() == ([], 0)


def test_counts__are_of_items(lane):
    configure(lane, bundle_max=20)
    lane.decide(bulk(names(65)), at=0)
    finished, split, _ = take(lane, 3)
    lane.decide(finish(finished, finished.names[:2], retry=False), split.fails(), at=0)
    lane.decide(request(finished.names[5], kind=KIND, again=True), command(KIND, "cancel", "n0064"), at=0)
    counted = dict(lane.query("SELECT condition, items FROM lease.lease_counts"))
    assert counted == collections.Counter(state for state, _ in states(lane).values())
    assert counted == {"finished": 17, "dead": 2, "held": 20, "ready": 25, "cancelled": 1}
