"""Periods of jobs, unfinished work, the codes of failures, and refused scheduled starts."""

import json

import pytest

from rules import command, moment, resolve, start

pytestmark = pytest.mark.default

JUNE, JULY = "pay/06", "pay/07"


def period(name=JUNE, **fields):
    return start(name, job="pay", afresh=True, **fields)


def act(word, name=JUNE, **fields):
    return command("settlement", word, name, holder="ann", why="known", **fields)


def committed(lane, started, at=None):
    grant = lane.grant_of(started, at=at)
    lane.decide(grant.says("renew", committing=True), at=at)
    return grant


def jobs(lane, columns):
    return lane.query(f"SELECT {columns} FROM lease.jobs ORDER BY lease")


def unfinished(lane):
    return [name for name, since in jobs(lane, "lease, unfinished_since") if since]


def refusals(lane):
    return lane.query("SELECT lease, cause, blocked_by FROM lease.refused_starts")


def last_basis(lane):
    return lane.value("SELECT basis FROM lease.journal ORDER BY number DESC LIMIT 1") or {}


def purge(lane):
    lane.query("UPDATE lease.kind SET keep_final = '0'; SELECT lease.housekeep()")


def recover(lane, *records):
    """The records are about June, unless they say otherwise."""
    common = {"kind": "settlement", "lease": JUNE, "fence": 70, "min_fence": 70, "since": moment(7).isoformat()}
    rows = [{**common, "number": 100 + i, **record} for i, record in enumerate(records)]
    lane.query("SELECT lease.add_lost_records(%s)", (json.dumps(rows, default=str),))
    lane.query("SELECT lease.recover(%s)", (moment(9),))


def granted(started):
    sent = {"type": "settlement.start", "source": started["source"], "id": started["id"]}
    return {"outcome": "granted", "state": "held", "command": sent}


def test_expectation__belongs_to_the_job_and_outlasts_its_periods(lane):
    june = lane.grant_of(period(expect_every_ms=5000), at=0)
    assert jobs(lane, "lease, job, due_at") == [("pay", "pay", moment(5)), (JUNE, "pay", None)]
    lane.decide(june.says("finish"), at=1)
    lane.decide(lane.grant_of(period(JULY), at=2).says("finish"), at=3)
    lane.query("UPDATE lease.kind SET keep_final = '0'; SELECT lease.purge_leases(9, %s)", (moment(4),))
    assert (lane.lease("settlement", JUNE), lane.lease("settlement", JULY)) == (None, None)
    assert jobs(lane, "lease, succeeded_at, due_at") == [("pay", moment(3), moment(8))]


def test_expectation__counts_a_period_that_an_operator_resolves(lane):
    june = lane.grant_of(period(expect_every_ms=5000, ttl=1000), at=0)
    lane.decide(resolve("settlement", JUNE, "done", june.fence), at=2)
    assert jobs(lane, "lease, due_at") == [("pay", moment(7))]


@pytest.mark.parametrize("name", ["pay", JUNE])
def test_retire__ends_the_expectation_of_a_job(lane, name):
    lane.decide(lane.grant_of(period(expect_every_ms=5000)).says("finish"))
    assert lane.outcomes(act("retire", "pay/typo"), act("retire", name)) == ["unknown", "retired"]
    assert (jobs(lane, "lease"), lane.lease("settlement", "pay")) == ([], None)


def test_queued_start__keeps_its_job(lane):
    other = lane.grant_of(start("other", resources=["album/1"]), at=0)
    lane.decide(period(resources=["album/1"], wait_ms=9000, expect_every_ms=5000), other.says("finish"), at=0)
    lane.query("SELECT lease.serve_line(9, %s)", (moment(1),))
    assert jobs(lane, "lease, state, due_at") == [("pay", None, moment(6)), (JUNE, "held", None)]


def test_refusal__is_listed_until_a_grant(lane):
    other = lane.grant_of(start("other", resources=["album/1"]))
    lane.decide(start("by-hand", resources=["album/1"]), period(resources=["album/1"], wait_ms=9000))
    assert refusals(lane) == []
    assert lane.outcomes(period(resources=["album/1"], wait_ms=0)) == "held"
    assert refusals(lane) == [(JUNE, "settlement/other is using album/1", "settlement/other")]
    lane.decide(other.says("finish"))
    purge(lane)
    assert len(refusals(lane)) == 1
    lane.grant_of(start(JUNE))
    assert refusals(lane) == []


def test_refusal__is_forgotten_by_a_grant_in_the_same_batch(lane):
    other = lane.grant_of(start("other", resources=["album/1"]))
    batch = start("night", resources=["album/1"], scheduled=True), other.says("finish"), start("night")
    assert lane.outcomes(*batch) == ["held", "finished", "granted"]
    assert refusals(lane) == []


def test_refusal__is_forgotten_by_the_finish_of_an_expired_holder(lane):
    night = lane.grant_of(start("night", ttl=1000), at=0)
    lane.decide(start("night", resources=["album/1"], require_guarded=True, scheduled=True), at=5)
    assert len(refusals(lane)) == 1
    assert lane.outcomes(night.says("finish"), at=6) == "finished"
    assert refusals(lane) == []


def test_refusal__of_one_run_costs_the_others_no_statement(lane):
    lane.decide(start("night", resources=["album/1"], require_guarded=True, scheduled=True))
    lane.query("""
        CREATE TABLE public.deletion ();
        CREATE FUNCTION public.count_deletion() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER
          AS 'BEGIN INSERT INTO public.deletion DEFAULT VALUES; RETURN NULL; END';
        CREATE TRIGGER counted AFTER DELETE ON lease.refused_start EXECUTE FUNCTION public.count_deletion()""")
    grant = lane.grant_of(start("first"))
    assert lane.outcomes(grant.says("finish"), start("second")) == ["finished", "granted"]
    assert lane.value("SELECT count(*) FROM public.deletion") == 0
    lane.grant_of(start("night"))
    assert (lane.value("SELECT count(*) FROM public.deletion"), refusals(lane)) == (1, [])


def test_refusal__names_what_another_host_waits_for(lane):
    lane.grant_of(start("other", resources=["album/1"]))
    lane.decide(period(resources=["album/1"], wait_ms=9000), period(resources=["album/1"], holder="h2"))
    assert [row[2] for row in refusals(lane)] == ["settlement/other"]


@pytest.mark.parametrize("has_finished", [False, True])
def test_refusal__can_be_dismissed(lane, has_finished):
    if has_finished:
        lane.decide(lane.grant_of(start("night")).says("finish"))
    lane.decide(start("night", resources=["album/1"], require_guarded=True, recurring=True, scheduled=True))
    assert refusals(lane) == [("night", "no table is guarded as album", None)]
    outcomes = lane.outcomes(act("dismiss", "night"), act("dismiss", "night"))
    assert (outcomes, refusals(lane)) == (["dismissed", "out_of_step" if has_finished else "unknown"], [])


def test_refusal__of_its_own_making_is_not_listed(lane):
    june = lane.grant_of(period())
    assert lane.outcomes(period(holder="h2"), june.says("finish"), period()) == ["held", "finished", "final"]
    assert lane.outcomes(period(again=True, min_hold_ms=60000)) == "held"
    assert lane.outcomes(act("pause", "settlement"), period(JULY)) == ["paused", "busy"]
    assert refusals(lane) == []


def test_progress__is_the_latest_and_survives_an_expiry(lane):
    june = lane.grant_of(period(ttl=1000), at=0)
    lane.decide(june.says("renew", progress="1 chunk"), june.says("renew"), at=0)
    june = lane.grant_of(period(), at=5)
    assert jobs(lane, "progress") == [("1 chunk",)]
    lane.decide(june.fails(progress="2 chunks"), at=5)
    assert jobs(lane, "progress") == [("2 chunks",)]


@pytest.mark.parametrize(
    ("sent", "code"),
    [({"code": "blocked"}, "blocked"), ({"code": "of_a_later_release"}, None)],
)
def test_code__is_kept_if_known(lane, sent, code):
    assert lane.outcomes({**lane.grant_of(period()).fails(), **sent}) == "failed"
    assert (jobs(lane, "code"), last_basis(lane).get("code")) == ([(code,)], code)


@pytest.mark.parametrize("cure", ["finish", "dismiss"])
def test_commits__stay_listed_through_afresh_cancel_and_purge(lane, cure):
    committed(lane, period())
    lane.let_lapse(JUNE)
    lane.decide(lane.grant_of(period()).fails(rolled_back=True))
    assert unfinished(lane) == [JUNE]
    lane.decide(act("cancel"))
    purge(lane)
    assert unfinished(lane) == [JUNE]
    if cure == "finish":
        lane.decide(act("retry"))
        lane.decide(lane.grant_of(period()).says("finish"))
    else:
        assert lane.outcomes(act("dismiss")) == "dismissed"
    assert unfinished(lane) == []
    purge(lane)
    assert (lane.lease("settlement", JUNE) is None) == (cure == "finish")  # a cancel lasts


def test_commits__that_were_rolled_back_do_not_count(lane):
    lane.decide(committed(lane, start("night", recurring=True)).fails(rolled_back=True))
    lane.grant_of(start("night", recurring=True))
    assert (unfinished(lane), last_basis(lane)) == ([], {})


@pytest.mark.parametrize("ending", ["crash", "fail", "dismiss"])
def test_unfinished_predecessor__is_told_to_each_attempt_until_a_success(lane, ending):
    first = committed(lane, start("night", recurring=True, ttl=1000), at=0)
    if ending != "crash":
        lane.decide(first.fails(retry=False), *[act("dismiss", "night")] * (ending == "dismiss"), at=0)
    for last in ("release", "finish"):
        later = lane.grant_of(start("night", recurring=True), at=5)
        assert last_basis(lane) == {"unfinished_predecessor": True}
        lane.decide(later.says(last), at=5)
    lane.grant_of(start("night", recurring=True), at=5)
    assert last_basis(lane) == {}


def test_restore__counts_a_lost_period_for_its_job(lane):
    june = period(expect_every_ms=5000)
    recover(lane, granted(june), {"outcome": "finished", "state": "finished"})
    assert lane.outcomes(june, at=9) == "final"
    assert jobs(lane, "lease, due_at") == [("pay", moment(12))]


def test_restore__counts_the_lost_finish_of_a_known_period(lane):
    committed(lane, period(expect_every_ms=5000), at=0)
    recover(lane, {"outcome": "finished", "state": "finished"})
    assert jobs(lane, "lease, due_at") == [("pay", moment(12))]


def test_restore__recovers_commits_and_the_code(lane):
    commits = {"outcome": "renewed", "state": "held", "committing": True}
    recover(
        lane, commits, {"outcome": "failed", "state": "failed", "code": "outside_chunks"}, {**commits, "lease": JULY}
    )
    lane.grant_of(period(JULY), at=9)
    assert (unfinished(lane), jobs(lane, "code")) == ([JUNE, JULY], [("outside_chunks",), (None,)])


def start_over(lane, name=JUNE, at=None):
    seen = (lane.lease("settlement", name) or {}).get("fence")
    stopped = lane.decide(act("cancel", name, start_over=True, fence=seen), at=at)
    assert lane.outcomes(act("retry", name, start_over=True, fence=stopped.fence), at=at) == "retried"


def test_retry__makes_a_crashed_recurring_run_continue_its_generation(lane):
    committed(lane, start("night", recurring=True, ttl=1000), at=0)
    assert lane.outcomes(act("retry", "night"), act("retry", "night"), at=5) == ["retried", "out_of_step"]
    assert jobs(lane, "failures") == [(1,)]
    lane.grant_of(start("night", recurring=True), at=5)
    assert (lane.lease("settlement", "night")["generation"], last_basis(lane)) == (1, {"earlier_commits": True})


@pytest.mark.parametrize("code", ["record_lost", "outside_chunks"])
def test_retry__does_not_let_a_job_begin_over_its_own_output(lane, code):
    lane.decide(lane.grant_of(period()).fails(retry=False, code=code))
    purge(lane)
    assert (lane.outcomes(act("retry")), lane.journal()[-1]["reason"]) == ("out_of_step", "needs_start_over")


def test_start_over__forgets_the_unfinished_predecessor_and_the_basis(lane):
    first = committed(lane, start("night", recurring=True))
    lane.decide(first.says("renew", read_digest="aa"), first.fails(retry=False))
    start_over(lane, "night")
    assert jobs(lane, "lease") == []
    lane.grant_of(start("night", recurring=True))
    assert (lane.lease("settlement", "night")["generation"], last_basis(lane)) == (2, {})


def test_start_over__is_stale_after_an_attempt_or_another_operator(lane):
    first = lane.grant_of(period())
    assert lane.outcomes(act("cancel", start_over=True, fence=first.fence), first.fails()) == ["held", "failed"]
    second = lane.grant_of(period())
    lane.decide(second.fails())
    assert lane.outcomes(act("cancel", start_over=True, fence=first.fence)) == "stale"
    assert lane.outcomes(act("retry", start_over=True, fence=second.fence)) == "out_of_step"
    ann = lane.decide(act("cancel", start_over=True, fence=second.fence))
    lane.decide(act("cancel", start_over=True, fence=ann.fence))
    assert lane.outcomes(act("retry", start_over=True, fence=ann.fence)) == "stale"


def test_start_over__is_for_runs(lane):
    lane.claim_one("file-1")
    assert lane.outcomes(command("cleanup", "cancel", "file-1", start_over=True)) == "malformed"


def test_restore__keeps_a_run_closed_until_its_start_over_is_replayed(lane):
    old = lane.grant_of(period(), at=0)
    lane.decide(old.says("finish"), at=0)
    stop = act("cancel", start_over=True, fence=old.fence)
    sent = {"type": "settlement.cancel", "source": stop["source"], "id": stop["id"]}
    recover(
        lane, {"outcome": "cancelled", "state": "cancelled", "generation": 2, "code": "starting_over", "command": sent}
    )
    outcomes = lane.outcomes(stop, period(again=True), act("retry"), act("retry", start_over=True, fence=70), at=9)
    assert outcomes == ["final", "final", "out_of_step", "retried"]
    assert (lane.lease("settlement", JUNE)["generation"], unfinished(lane)) == (2, [JUNE])
