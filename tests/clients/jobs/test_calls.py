# ctest: LABEL clients TIMEOUT 1200 TAKES 200
"""Every row of rules/calls.txt and rules/spellings.txt, through both clients and both kits."""

import contextlib
import secrets

import pytest

from callers import Coordinator, caller_of
from fixtures import folder_of
from rule_tables import rows
from shops import shop_on
from test_python_plan import JUNE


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
