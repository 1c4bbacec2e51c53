"""The history of a job's periods and attempts."""

import json
from pathlib import Path

import pytest

from rules import ROOT, command, resolve, start

JUNE = "pay/2026-06"
RESULT = {"job": "pay", "period": "2026-06", "version": 2, "rows": {"payout.period": 500}, "totals": {"sum": "12.50"}}
PERIOD = "SELECT state, attempts, start_overs, version, rows, totals FROM lease.periods WHERE job = 'pay'"
ATTEMPTS = "SELECT attempt, outcome, started_over, progress, actor, reason FROM lease.period_attempts ORDER BY number"


def begin(lane, name=JUNE, **fields):
    return lane.grant_of(start(name, job="pay", afresh=True, **fields))


def act(word, name=JUNE, **fields):
    return command("settlement", word, name, holder="ann", why="wrong rates", **fields)


def test_history__follows_attempts_and_a_correction_and_outlasts_retention(lane):
    lane.decide(begin(lane).says("fail", why="no bank", progress="1 chunk"))
    assert lane.query(PERIOD)[0][:2] == ("failed", 1)
    lane.decide(begin(lane).says("renew", progress="2 chunks"))
    assert lane.query("SELECT state, holder, progress FROM lease.periods") == [("running", "h1", "2 chunks")]
    lane.let_lapse(JUNE)
    lane.reap()
    grant = begin(lane)
    again = grant.says("renew", why="the rates changed")
    lane.apply(again, again | {"id": "other"}, grant.says("finish", payload=json.dumps(RESULT)))
    assert lane.query(PERIOD) == [("finished", 3, 1, 2, RESULT["rows"], RESULT["totals"])]

    stopped = lane.decide(act("cancel", start_over=True, fence=grant.fence))
    assert lane.query(PERIOD) == [("unfinished", 3, 1, None, None, None)]
    lane.decide(act("retry", start_over=True, fence=stopped.fence))
    lane.decide(begin(lane).says("finish", payload=json.dumps(RESULT | {"totals": {"sum": "9"}})))
    lane.query("UPDATE lease.kind SET keep_final = '0'; SELECT lease.housekeep(); TRUNCATE lease.journal")
    assert lane.value("SELECT count(*) FROM lease.lease") == 0
    assert lane.query(PERIOD) == [("finished", 4, 1, 2, RESULT["rows"], {"sum": "9"})]
    assert lane.query(ATTEMPTS) == [
        (1, "failed", None, "1 chunk", None, "no bank"),
        (2, "lapsed", None, "2 chunks", None, None),
        (3, "finished", "the rates changed", None, None, None),
        (None, "started_over", None, None, "ann", "wrong rates"),
        (None, "retried", None, None, "ann", "wrong rates"),
        (4, "finished", None, None, None, None),
    ]
    totals = "SELECT totals ->> 'sum' FROM lease.period_attempts WHERE totals IS NOT NULL ORDER BY number"
    assert lane.query(totals) == [("12.50",), ("9",)]


def test_history__has_closed_resolved_and_late_finishes_but_no_plain_run(lane):
    lane.decide(act("cancel", "pay/a", code="abandoned"))
    crashed = begin(lane, "pay/b")
    lane.let_lapse("pay/b")
    lane.decide(resolve("settlement", "pay/b", "done", crashed.fence))
    late = begin(lane, "pay/c")
    lane.let_lapse("pay/c")
    lane.reap()
    lane.decide(late.says("finish"))
    lane.decide(lane.grant_of(start("plain/run")).says("finish"))
    states = "SELECT period, state FROM lease.periods ORDER BY 1"
    assert lane.query(states) == [("a", "closed"), ("b", "finished"), ("c", "finished")]
    assert [(row[0], row[1], row[4]) for row in lane.query(ATTEMPTS)] == [
        (None, "abandoned", "ann"),
        (1, "lapsed", None),
        (None, "finished", "ann"),
        (1, "finished", None),
    ]


@pytest.mark.parametrize(
    "result",
    ["[1]", '"x"', '{"rows": 1, "totals": [], "version": "2"}', '{"totals": {"a": "\\u0000"}}', '{"version": 1e30}'],
)
def test_history__ignores_a_result_of_another_form(lane, result):
    assert lane.outcomes(begin(lane).says("finish", payload=result)) == "finished"
    assert lane.query(PERIOD) == [("finished", 1, 0, None, None, None)]


def test_history__is_bounded(lane):
    for _ in range(103):
        lane.decide(begin(lane).says("fail"))
    assert lane.query("SELECT min(attempt), count(*) FROM lease.period_attempts") == [(4, 100)]
    lane.query("""INSERT INTO lease.period_history (kind, lease, job, state, changed_at)
                  SELECT 'settlement', 'pay/' || n, 'pay', 'finished', now() - n * interval '1 day'
                    FROM generate_series(1, 10005) n""")
    lane.decide(begin(lane).says("finish"))
    assert lane.query("SELECT count(*), count(*) FILTER (WHERE period = '10000') FROM lease.periods") == [(10000, 0)]


def test_retire__unlists_a_job_until_it_runs_again(lane):
    lane.decide(begin(lane).says("finish"))
    assert [lane.outcomes(act("retire", "pay")) for _ in range(2)] == ["retired", "unknown"]
    assert lane.value("SELECT is_retired FROM lease.known_jobs") and len(lane.query(PERIOD)) == 1
    begin(lane, "pay/2026-07")
    assert not lane.value("SELECT is_retired FROM lease.known_jobs")


def test_migration__takes_over_the_periods_that_exist(lane):
    lane.decide(begin(lane, "pay/old").says("finish"))
    lane.query(
        "DELETE FROM lease.journal WHERE subject = 'pay/old' AND is_grant; UPDATE lease.journal SET subject = 'x'"
    )
    lane.decide(begin(lane).says("finish", payload=json.dumps(RESULT)))
    running = begin(lane, "pay/new")
    lane.query("DELETE FROM lease.period_history")
    lane.query(Path(ROOT, "sql/functions/runs/R__periods.sql").read_text(encoding="utf-8"))
    lane.decide(running.says("finish"))
    assert [row[:2] for row in lane.query(f"{PERIOD} ORDER BY period")] == [("finished", n) for n in (1, 1, 0)]


def test_restore__records_the_finishes_that_the_database_had_lost(lane):
    begin(lane)
    rows = [
        {
            "number": 100 + n,
            "kind": "settlement",
            "lease": name,
            "fence": 70 + n,
            "min_fence": 70 + n,
            "state": "finished",
        }
        | {"outcome": "finished"}
        for n, name in enumerate((JUNE, "pay/2026-07", "plain/run"))
    ]
    lane.query("SELECT lease.add_lost_records(%s); SELECT lease.recover(now())", (json.dumps(rows),))
    assert lane.query("SELECT lease, state FROM lease.periods ORDER BY 1") == [
        (row["lease"], "finished") for row in rows[:2]
    ]
