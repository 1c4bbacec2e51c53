"""rules/calls.txt, rules/spellings.txt and changes of a zone or a clock, through both clients and both kits."""

import contextlib
import secrets

import pytest

from callers import Coordinator, caller_of
from fixtures import folder_of
from planned_jobs import APRIL, JUNE, MAY, month
from rule_tables import rows
from shops import shop_on


@pytest.fixture(scope="module")
def shop(request):
    with shop_on("postgresql", request) as shop:
        shop.query("CREATE TABLE paid (period text, tag text); CREATE TABLE sales AS SELECT 5 AS total")
        yield shop


@pytest.fixture(scope="module", params=["python", "java", "python-kit", "java-kit"])
def caller(request, shop, place, build):
    with caller_of(request.param, shop, place, folder_of(request, build) / f"{request.param}.log") as caller:
        yield caller


@pytest.fixture
def job(shop):
    shop.query("DELETE FROM paid")
    return f"job-{secrets.token_hex(4)}"


def store_record(caller, shop, job, declared, words):
    """Another job writes it, so that the coordinator knows nothing of it."""
    state, *more = words
    if "foreign" in more:
        shop.query(f"INSERT INTO paid VALUES ('{JUNE}', 'earlier')")
    if state == "none":
        return
    options = [one for one in (*declared, *more) if one in ("output", "newer")]
    is_whole = state in ("complete", "finished")
    outcome = caller.call(f"{job}-0", JUNE, options, "-" if is_whole else "throw", "earlier")
    assert outcome == ("finished" if is_whole else "own")
    caller.move(f"{job}-0/{JUNE}", f"{job}/{JUNE}", state, "0 0" if "stale" in more else None)
    if "gone" in more:
        shop.query("DELETE FROM paid")
    if "leftover" in more:
        caller.leave_over(f"{job}/{JUNE}")


@pytest.mark.parametrize("row", rows("calls", 9), ids=lambda row: "|".join(row[:4]))
def test_call(caller, shop, job, row):
    declared, record, lease, event, *expected = row
    if ("leftover" in record or lease == "paused") and not isinstance(caller, Coordinator):
        pytest.skip("a kit has no such state")
    run, options = f"{job}/{JUNE}", [one for one in declared.split() if one not in ("-", "calendar")]
    store_record(caller, shop, job, options, record.split())
    if lease == "closed":
        caller.close(run)
    elif lease not in ("none", "paused"):
        caller.lease(run, lease)

    with caller.paused() if lease == "paused" else contextlib.nullcontext():
        outcome = caller.call(job, f"month {JUNE}" if "calendar" in declared else JUNE, options, event, "new")

    tags, (state, code, report) = [tag for (tag,) in shop.query("SELECT tag FROM paid")], caller.observe(run)
    record = caller.record(run) or "none"
    assert [
        outcome,
        f"{tags.count('earlier')}+{tags.count('new')}",
        expected[2] if record in expected[2].split("/") else record,
        " ".join(filter(None, [state or "none", code])),
        report or "-",
    ] == expected


@pytest.mark.parametrize("row", rows("spellings", 4), ids=lambda row: "|".join(row[:3]))
def test_spelling(caller, job, row):
    earlier, finished, calendar, verdict = row
    if earlier != "-":
        assert caller.call(job, earlier, ["unready"], "-", "earlier") == "not-ready"
    assert caller.call(job, finished, [], "empty", "earlier") == "finished"
    assert caller.call(job, calendar, ["unready"], "-", "new") == {"accepted": "not-ready"}.get(verdict, verdict)


@pytest.mark.parametrize("zones", [("UTC", "Asia/Seoul"), ("Asia/Seoul", "UTC")], ids=["overlap", "gap"])
def test_changed_zone__is_refused_until_first_moves_and_then_reported(caller, job, zones):
    old, new = zones
    assert caller.call(job, f"month {APRIL} {old}", ["one"], "-", "earlier") == "not-ready"
    assert caller.call(job, f"month {APRIL} {new}", [], "empty", "new") == "refused"
    assert (caller.record(f"{job}/{MAY}"), caller.observe(f"{job}/{MAY}")[2]) == (None, "blocked")
    assert caller.call(job, f"month {MAY} {new}", [], "-", "new") == "finished"
    assert ["changed" in str(caller.observe(f"{job}/{one}")[2]) for one in (MAY, JUNE)] == [True, False]


def test_changed_zone__does_not_continue_a_half_paid_period(caller, shop, job):
    assert caller.call(job, f"month {MAY} UTC", [], "throw", "earlier") == "own"
    assert caller.call(job, f"month {MAY} Asia/Seoul", [], "-", "new") == "refused"
    assert caller.call(job, f"month {MAY} UTC", ["one"], "-", "new") == "not-ready"
    assert (caller.record(f"{job}/{MAY}"), shop.query("SELECT count(*) FROM paid")) == ("finished", [(3,)])


def test_clock_that_runs_ahead__begins_no_period_before_its_end(caller, job):
    if not isinstance(caller, Coordinator):
        pytest.skip("a kit has one clock")
    caller.set_clock(365 * 86400)
    try:
        assert caller.call(job, f"month {JUNE}", [], "-", "new") == "not-ready"
    finally:
        caller.set_clock(0)
    assert [caller.record(f"{job}/{one}") for one in (JUNE, month(0))] == ["finished", None]
    assert caller.observe(f"{job}/{month(0)}")[0] is None
