"""A lease and its transaction end together, in Spring with JPA and Spring Batch, and on plain JDBC."""

import json
from decimal import Decimal

import pytest

from applications import Application
from services import result_of, state_of, wait_for_state

# The script, then the call's error, the lease's state, and the committed payouts and effect keys.
ENDINGS = {
    "own(once pay)": (None, "finished", 1, 1),
    "own(pay cancel)": ("LeaseLost", "cancelled", 0, 0),
    "leased(tx(pay before_commit(cancel)))": ("LeaseLost", "cancelled", 0, 0),
    "leased(pay cancel pay)": ("LeaseLost", "cancelled", 1, 0),
    "run(tx(once:a pay) expire try(tx(once:b pay)) finish)": ("NotCommitted", "free", 1, 1),
    "leased(try(tx(pay throw)) pay)": ("NotCommitted", "free", 1, 0),
    "own(once pay checked)": ("IO", "free", 0, 0),
    "own(pay checked)": ("IO", "free", 0, 0),
    "leased(tx(once pay checked))": ("IO", "free", 0, 0),
    "leased(try(tx(pay checked)))": (None, "finished", 1, 0),
    "own(once try(tx(pay checked)))": (None, "finished", 1, 1),
    "lenient(pay checked)": ("IO", "free", 1, 0),
    "lenient(once pay checked)": ("IO", "free", 0, 0),
    "own(pay bad_sql)": ("failure", "free", 0, 0),
    "own(clear bad_sql)": ("NotCommitted", "free", 0, 0),
    "own(pay rollback_only)": ("NotCommitted", "free", 0, 0),
    "own(once pay doom)": ("failure", "free", 0, 0),
    "own(pay finish)": (None, "finished", 1, 0),
    "own(pay finish doom)": ("failure", "free", 0, 0),
    "own(pay finish rollback_only)": (None, "free", 0, 0),
    "own(once pay fail)": ("NotCommitted", "free", 0, 0),
    "own(pay fail)": (None, "free", 1, 0),
    "own(savepoint once undo)": ("NotCommitted", "free", 0, 0),
    "own(pay after_commit(throw))": ("IllegalState", "finished", 1, 0),
    "own(pay try(separate(pay throw)))": (None, "finished", 1, 0),
    "own(pay stream)": ("IllegalState", "free", 1, 0),
    "leased(tx(pay rollback_only) tx(pay))": ("NotCommitted", "free", 1, 0),
    "leased(try(tx(pay throw)))": ("NotCommitted", "free", 0, 0),
    "leased(try(tx(pay throw)) finish)": (None, "finished", 0, 0),
    "leased(try(tx(read throw)))": (None, "finished", 0, 0),
    "leased(try(tx(once pay throw)) tx(once pay))": (None, "finished", 1, 1),
    "leased(try(tx(once:a pay throw)) tx(once:b pay))": ("NotCommitted", "free", 1, 1),
    "leased(tx(once pay) tx(once(rollback_only)))": (None, "finished", 1, 1),
    "tx(run(pay) doom)": ("failure", "free", 0, 0),
    "tx(client(start(pay finish)))": (None, "finished", 1, 0),
    "tx(try(run(once pay checked)))": ("NotCommitted", "free", 0, 0),
    "start(template(once pay bad_sql) finish)": ("NotCommitted", "free", 0, 0),
    "item(once pay)": (None, "finished", 1, 1),
    "item(once checked)": (None, "dead", 0, 0),
    "item(pay rollback_only)": (None, "dead", 0, 0),
    "item(once pay try(fail))": (None, "dead", 0, 0),
    "item(pay finish:invalid)": (None, "finished", 1, 0),
    "run(helper(once pay))": (None, "finished", 1, 1),
    "run(helper(pay cancel))": ("LeaseLost", "cancelled", 0, 0),
    "run(helper(once pay checked))": ("IO", "free", 0, 0),
    "run(helper(pay bad_sql))": ("NotCommitted", "free", 0, 0),
    "run(try(helper(pay doom)))": ("NotCommitted", "free", 0, 0),
    "connection(run(plain(once pay)))": (None, "finished", 1, 1),
    "connection(run(plain(once pay bad_sql)))": ("NotCommitted", "free", 0, 0),
    "connection(run(gate pay rollback))": ("NotCommitted", "free", 0, 0),
    "connection(plain(try(run(once pay throw))))": (None, "free", 0, 0),
    "connection(plain(run(once pay)))": (None, "finished", 1, 1),
}

# The same, with the job's stored status first.
JOBS = {
    "job:listener(chunk(pay) chunk(pay cancel))": ("FAILED", None, "cancelled", 1, 0),
    "job:listener.skip.threads(chunk(pay cancel))": ("FAILED", None, "cancelled", 0, 0),
    "job:listener.skip(chunk(once:a pay throw) chunk(once:b pay))": ("COMPLETED", None, "finished", 1, 1),
    "job:listener.notifier(chunk(pay))": ("COMPLETED", None, "finished", 1, 0),
    "job:listener.notifier(chunk(pay throw))": ("FAILED", None, "free", 0, 0),
    "leased(job(chunk(pay)))": ("COMPLETED", None, "finished", 1, 0),
    "leased(job(chunk(pay) chunk(throw)))": ("FAILED", None, "free", 1, 0),
    "leased(job(chunk(throw)) tx(read))": ("FAILED", "NotCommitted", "free", 0, 0),
    "leased(job(chunk(pay) chunk(throw)) job(chunk(pay) chunk(pay)))": ("COMPLETED", None, "finished", 2, 0),
    "leased(job:threads(chunk(pay cancel)))": ("FAILED", "LeaseLost", "cancelled", 0, 0),
}

REFUSED = {
    "ScheduledSelf": "inject it with @Lazy",
    "ThroughThis": "calls the @Leased method bill on this",
    "ByReference": "calls the @Leased method bill on this",
    "TooEarly": "created too early",
    "Initializer": "lifecycle method",
    **{
        f"Returns{type}": "done its work when it returns"
        for type in ("Stream", "Callable", "Supplier", "WrappedStream")
    },
}


@pytest.fixture(scope="module", params=[3, 4], ids="boot{}".format)
def boot(request):
    """Spring Boot 4 has Spring Batch 6 and Hibernate 7."""
    return request.param


@pytest.fixture(scope="module")
def app(boot, place):
    with Application(place, "jpa", boot=boot) as app:
        yield app


@pytest.mark.parametrize("script", ENDINGS)
def test_ending(app, name, script):
    error, *rest = app.outcome(name, script)
    expected, *expected_rest = ENDINGS[script]
    assert rest == expected_rest
    assert error if expected == "failure" else error == expected  # each manager has its own class for a failure


@pytest.mark.parametrize("script", JOBS)
def test_job(app, name, script):
    outcome = app.outcome(name, script)
    status = app.process.find("answer")[-1]["job"]
    # Spring Batch reports whichever thread ends first: the one whose commit was refused, one that then met the step's
    # outdated version, or one that saw the stop.
    if "threads" in script and status in ("UNKNOWN", "STOPPED"):
        status = "FAILED"
    assert (status, *outcome) == JOBS[script]


@pytest.mark.parametrize("script", ["job:listener(%s)", "leased(job(%s))"])
def test_job__reports_a_refusal_that_a_framework_has_wrapped(app, name, script):
    failures = app.call(name, script % "chunk(wrapping(separate(pay cancel)))")["failures"]
    assert failures.startswith("[leasehold.LeaseLostException") and "wrapped" not in failures


@pytest.mark.parametrize(("last", "state"), [("pay", "finished"), ("throw", "free")])
def test_job__on_another_thread_keeps_the_lease_until_it_ends(place, app, name, last, state):
    with place.database.connect() as blocker:
        blocker.cursor().execute("LOCK payout")
        assert app.call(name, f"leased(job:async(chunk(pay) chunk({last})))")["error"] is None
        assert state_of(place, name) == "held"
    blocker.close()
    wait_for_state(place, name, state)


def test_restart__continues_while_nothing_has_changed(place, app, name):
    assert app.call(name, "job:listener(chunk(pay) chunk(throw))")["job"] == "FAILED"
    assert app.call(name, "job:listener(chunk(pay) chunk(pay))")["job"] == "COMPLETED"
    assert (app.rates(name), state_of(place, name)) == ([70, 70], "finished")


@pytest.mark.parametrize("cause", ["have changed", "may have changed", "another attempt"])
def test_restart__is_refused_otherwise(place, app, name, cause):
    options = {"resources": ["unguarded/" + name]} if cause == "may have changed" else {}
    app.call(name, "job:listener(chunk(pay) chunk(throw))", **options)
    if cause == "have changed":
        app.set_rate(name, 10)
    if cause == "another attempt":
        app.call(name, "job:listener.other(chunk(clear) chunk(throw))", afresh=True)
    answer = app.call(name, "job:listener(chunk(pay) chunk(pay))", afresh=True, **options)
    assert answer["job"] == "FAILED" and cause in answer["failures"]
    assert 10 not in app.rates(name) and state_of(place, name) == "free"


@pytest.mark.parametrize(
    "first",
    [
        "leased(tx(once:a pay) throw)",
        "run(helper(once:a pay) throw)",
        "connection(run(plain(once:a pay) throw))",
        "job:listener(chunk(once:a pay) chunk(throw))",
        "leased(pay throw)",
        "leased(pay tx(pay throw))",
        "run(pay helper(pay throw))",
        "own(outside(pay) throw)",
        "own(pay_elsewhere throw)",
    ],
)
def test_basis__committed_work_is_never_continued_at_another_rate(place, app, name, first):
    app.call(name, first)
    assert app.call(name, "leased(throw)")["basis"] == "unchanged"
    app.set_rate(name, 10)
    for _ in range(2):
        answer = app.call(name, "leased(tx(once:a pay) tx(once:b pay))")
        assert (answer["error"], app.rates(name), state_of(place, name)) == ("BasisChanged", [70], "free")
        assert "afresh" in answer["message"]
    assert "leasectl start-over" in place.ctl("show", f"settlement/{name}")
    if "once:a" in first:
        assert "would skip" in app.call(name, "leased(tx(clear once:a pay))", afresh=True)["message"]
    assert app.call(name, "leased(tx(gate clear pay))", afresh=True)["error"] is None
    assert app.rates(name) == [10]


@pytest.mark.parametrize("loss", ["cancel", "expire"])
def test_basis__a_retry_is_not_blocked_by_an_attempt_that_committed_nothing(place, app, name, loss):
    assert app.call(name, f"own(once pay {loss})")["error"] == "LeaseLost"
    if loss == "cancel":
        place.ctl("retry", f"settlement/{name}", "--actor", "test", "--reason", "test")
    wait_for_state(place, name, "free")
    app.set_rate(name, 10)
    app.call(name, "own(once pay)")
    assert (app.rates(name), state_of(place, name)) == ([10], "finished")


def test_basis__a_retry_is_not_blocked_by_a_transaction_that_only_read(place, app, name):
    app.call(name, "leased(tx(read) throw)", transactional=True)
    app.set_rate(name, 10)
    app.call(name, "own(once pay)")
    assert (app.rates(name), state_of(place, name)) == ([10], "finished")


def test_cancel__that_the_holder_has_not_heard_of_stops_its_first_commit(place, app, name):
    with app.waiting(name, "own(pay wait)") as answer:
        place.ctl("cancel", f"settlement/{name}", "--actor", "test", "--reason", "test")
        wait_for_state(place, name, "cancelled")
    assert (answer["error"], app.rates(name)) == ("LeaseLost", [])


def test_watch__rolls_back_over_an_edit_and_the_retry_pays_the_new_rate(place, app, name):
    with app.waiting(name, "watching(pay wait)") as answer:
        app.set_rate(name, 10)
    assert (answer["error"], app.rates(name), state_of(place, name)) == ("BasisChanged", [], "free")
    assert app.call(name, "watching(pay raise)")["error"] is None  # its own write comes after the last digest
    assert (app.rates(name), result_of(place, name, "finished")["basis"]) == ([10], "unchanged")


def test_watch__of_a_method_that_only_read_is_read_again_at_the_finish(place, app, name):
    with app.waiting(name, "watching(read wait)") as answer:
        app.set_rate(name, 10)
    assert (answer["error"], result_of(place, name, "finished")["basis"]) == ("BasisChanged", "changed")


@pytest.mark.parametrize("first", ["own(pay throw)", "leased(tx(pay throw))", "run(helper(pay throw))"])
def test_basis__leaves_out_attempts_that_rolled_back(app, name, first):
    app.call(name, first, transactional=True)
    app.set_rate(name, 10)
    assert app.outcome(name, "own(pay)") == (None, "finished", 1, 0)


@pytest.mark.parametrize("bean", ["InjectedSelf", "TransactionalSelf", "LazySelf"])
def test_start_up__a_call_through_self_takes_the_lease(app, name, bean):
    assert app.outcome(name, f"start_up:{bean}")[:2] == (None, "finished")


@pytest.mark.parametrize("bean", REFUSED)
def test_start_up__refuses_work_that_would_escape_its_lease(app, name, bean):
    assert REFUSED[bean] in app.call(name, f"start_up:{bean}")["message"]


def test_result__keeps_decimals_dates_and_uuids(place, app, name):
    app.call(name, "own(finish:typed)")
    record = place.reader("lease.results").wait_for(lambda one: (one.key.decode(), one.outcome) == (name, "finished"))
    assert json.loads(record.raw, parse_float=Decimal)["result"] == {
        "total": Decimal("12345678901234567890.10"),
        "at": "2026-06-30T23:59:59.123456+09:00",
        "stamp": f"2026-06-30T14:59:59.{123 if app.boot == 4 else 123456}Z",  # the application's mapper decides on 4
        "days": {"2026-06-30": ["03:00:01", "00000000-0000-0000-0000-000000000001"]},
    }


def test_permit__is_serializable_and_shares_the_effect_keys(app, name):
    assert app.call(name, "leased(tx(permit) throw)")["is_new"]
    assert app.outcome(name, "own(once pay)") == (None, "finished", 0, 1)


def test_unknown_outcome__finishes_with_a_warning(app, name):
    assert app.outcome(name, "run(connection(plain(once pay)))") == (None, "finished", 1, 1)
    with open(app.process.log, encoding="utf-8") as log:
        assert log.read().count("cannot tell whether its gated transaction committed") == 1
