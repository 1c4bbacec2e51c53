"""Failed and overdue runs, dismiss and retire. The reference model covers their combinations with other commands."""

import json

import pytest

from rules import claim, command, moment, start

pytestmark = pytest.mark.default

DAY = 86400


def act(word, name="night", kind="settlement"):
    return command(kind, word, name, holder="ann", why="known")


def night(**fields):
    return start("night", recurring=True, **fields)


def jobs(lane, columns="failures"):
    return lane.query(f"SELECT {columns} FROM lease.jobs")


def overdue_series(lane):
    query = (
        "SELECT first_label FROM lease.watched_state WHERE metric = 'lease_run_problem' AND second_label = 'overdue'"
    )
    return [run for (run,) in lane.query(query)]


def metric(lane, name, kind="settlement"):
    return lane.value("SELECT value FROM lease.watched_state WHERE metric = %s AND first_label = %s", (name, kind))


def test_failures__count_until_a_success(lane):
    lane.decide(lane.grant_of(night(), at=0).fails(retry=False), at=0)
    lane.decide(lane.grant_of(night(), at=1).fails(), at=1)
    lane.grant_of(night(ttl=1000), at=2)
    running = lane.grant_of(night(), at=9)
    assert (jobs(lane, "failures, state"), metric(lane, "lease_runs_failed")) == ([(3, "held")], 1)
    lane.decide(running.says("finish"), at=9)
    assert (jobs(lane), metric(lane, "lease_runs_failed")) == ([], 0)


def test_dismiss__hides_a_failure_but_not_the_next(lane):
    lane.decide(lane.grant_of(night()).fails(retry=False))
    assert (lane.outcomes(act("dismiss")), jobs(lane)) == ("dismissed", [])
    assert lane.journal()[-1]["operator"] == {"actor": "ann", "reason": "known"}
    lane.decide(lane.grant_of(night()).fails(retry=False))
    assert (jobs(lane), lane.lease("settlement", "night")["dismissed_at"]) == ([(1,)], None)


def test_dismiss__leaves_an_item_dead_and_out_of_the_metric(lane):
    lane.decide(lane.claim_one("f").fails(retry=False))
    assert metric(lane, "lease_items_died", "cleanup") == 1
    lane.decide(act("dismiss", "f", "cleanup"))
    assert (metric(lane, "lease_items_died", "cleanup"), lane.lease("cleanup", "f")["state"]) == (0, "dead")


def test_overdue__until_a_success_or_a_retire(lane):
    lane.decide(lane.grant_of(night(expect_every_ms=DAY * 1000)).says("finish"))
    assert metric(lane, "lease_runs_overdue") == 0
    for cure in (lambda: lane.grant_of(night()).says("finish"), lambda: act("retire")):
        lane.query(
            "UPDATE lease.lease SET health.succeeded_at = now() - interval '25 h', health.expected_since = '2020-01-01'"
        )
        lane.decide(lane.grant_of(night(expect_every_ms=DAY * 1000)).fails(retry=False), act("dismiss"))
        assert metric(lane, "lease_runs_overdue") == 1
        lane.decide(cure())
        assert metric(lane, "lease_runs_overdue") == 0
    assert jobs(lane) == []


@pytest.mark.parametrize(
    ("fields", "hours", "limit_hours", "is_reported"),
    [
        ({}, 13, 12, True),
        ({"expect_every_ms": 1}, 13, 12, True),
        ({}, 11, 12, False),
        ({}, 13, 24, False),
        ({}, 1000, 0, False),
        ({"job": "night"}, 13, 12, False),
    ],
)
def test_run_that_is_still_renewed__is_overdue_after_the_time_of_its_kind(
    lane, fields, hours, limit_hours, is_reported
):
    if limit_hours != 12:
        lane.query("UPDATE lease.kind SET overdue_after_ms = %s", (limit_hours * 3600_000,))
    lane.grant_of(night(ttl=600_000, **fields))
    lane.query("UPDATE lease.lease SET since = since - %s * interval '1 h'", (hours,))
    assert overdue_series(lane) == ["settlement/night"] * is_reported


def test_item_that_is_still_renewed__is_overdue_without_its_name_in_the_metrics(lane):
    lane.decide(*(command("cleanup", "request", name) for name in ("a.pdf", "b.pdf")), claim("w", 2))
    lane.query("UPDATE lease.lease SET since = since - interval '13 h'")
    assert lane.query("SELECT lease FROM lease.overdue_grants ORDER BY 1") == [("a.pdf",), ("b.pdf",)]
    assert overdue_series(lane) == ["cleanup/*"]


def test_hold_of_a_day__is_not_overdue(lane):
    lane.grant_of(start("disk", kind="maintenance", ttl=DAY * 1000, payload='{"reason": "a repair"}'))
    lane.query(
        "UPDATE lease.lease SET since = since - t, lease_until = lease_until - t, check_at = check_at - t"
        " FROM (VALUES (interval '13 h')) v (t)"
    )
    assert overdue_series(lane) == []


@pytest.mark.parametrize("ending", ["finish", "release"])
def test_purge__spares_an_expected_run_until_it_is_retired(lane, ending):
    lane.decide(lane.grant_of(night(expect_every_ms=40 * DAY * 1000)).says(ending))
    lane.query("UPDATE lease.kind SET keep_final = '0'; SELECT lease.housekeep()")
    assert lane.outcomes(act("retire")) == "retired"
    lane.query("SELECT lease.housekeep()")
    assert lane.lease("settlement", "night") is None


def test_queued_start__keeps_its_expectation(lane):
    first = lane.grant_of(night(), at=0)
    lane.decide(night(holder="h2", wait_ms=9000, expect_every_ms=5000), first.says("finish"), at=0)
    lane.query("SELECT lease.serve_line(9, %s)", (moment(1),))
    assert jobs(lane, "due_at") == [(moment(6),)]


@pytest.mark.parametrize(("state", "failures"), [("finished", 0), ("failed", 2)])
def test_restore__recovers_the_health(lane, state, failures):
    lane.decide(lane.grant_of(night(), at=0).fails(retry=False), at=0)
    dismiss, begin = act("dismiss"), night(expect_every_ms=5000)
    run = {"kind": "settlement", "lease": "night", "generation": 2, "since": moment(7).isoformat()}
    records = [
        {**run, "number": 10, "outcome": "dismissed", "command": {**dismiss, "type": "settlement.dismiss"}},
        {**run, "number": 11, "outcome": "granted", "state": "held", "min_fence": 50},
        {**run, "number": 12, "outcome": state, "state": state, "min_fence": 51},
    ]
    records[1]["command"] = {**begin, "type": "settlement.start"}
    lane.query("SELECT lease.add_lost_records(%s)", (json.dumps(records, default=str),))
    lane.query("SELECT lease.recover(%s)", (moment(9),))
    assert lane.outcomes(dismiss, begin, at=9) == ["final", "final"]
    assert jobs(lane, "failures, due_at") == [(failures, moment(12))]
