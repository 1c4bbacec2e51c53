"""A lease and its transaction end together, in Django, SQLAlchemy and psycopg 2 and 3."""

import pytest

from applications import Application
from services import result_of, state_of

# The script, then the call's error, the lease's state, and the committed payouts and effect keys.
COMMON = {
    "run(tx(once pay))": (None, "finished", 1, 1),
    "run(tx(pay cancel))": ("LeaseLost", "cancelled", 0, 0),
    "run(tx(once pay throw))": ("OSError", "free", 0, 0),
    "run(tx(clear bad_sql))": ("NotCommitted", "free", 0, 0),
    "run(try(tx(pay doom)))": ("NotCommitted", "free", 0, 0),
    "run(try(tx(clear throw)) finish)": (None, "finished", 0, 0),
    "run(try(tx(once pay throw)) tx(once pay))": (None, "finished", 1, 1),
    "run(try(tx(once:a pay throw)) tx(once:b pay))": ("NotCommitted", "free", 1, 1),
    "run(tx(try(savepoint(once pay throw))))": ("NotCommitted", "free", 0, 0),
    "run(tx(pay finish))": (None, "finished", 1, 0),
    "run(tx(pay finish doom))": ("failure", "free", 0, 0),
    "run(tx(once pay fail))": ("NotCommitted", "free", 0, 0),
    "run(tx(pay) finish:invalid)": (None, "finished", 1, 0),
    "item(tx(once pay))": (None, "finished", 1, 1),
    "item(try(tx(once pay bad_sql)))": (None, "dead", 0, 0),
    "item(tx(once pay try(fail)))": (None, "dead", 0, 0),
}
FRAMEWORK = {
    "run(tx(once pay rollback_only))": ("NotCommitted", "free", 0, 0),
    "run(tx(clear rollback_only) tx(pay))": ("NotCommitted", "free", 1, 0),
    "run(tx(once pay) tx(once(rollback_only)))": (None, "finished", 1, 1),
    "run(try(tx(read throw)))": (None, "finished", 0, 0),
    "tx(run(once pay))": (None, "finished", 1, 1),
    "tx(run(pay) doom)": ("failure", "free", 0, 0),
    "tx(run(once pay) throw)": ("OSError", "free", 0, 0),
    "tx(client(run(pay)))": (None, "finished", 1, 0),
}
DJANGO = {
    "run(tx(once:a pay) expire try(tx(once:b pay)) finish)": ("NotCommitted", "free", 1, 1),
    "tx(run(pay) cancel)": ("LeaseLost", "cancelled", 0, 0),
    "tx(try(run(once pay pay throw)) pay)": (None, "free", 1, 0),
    "run(tx(bad_orm))": ("NotCommitted", "free", 0, 0),
    "tx(run(savepoint(pay bad_orm)))": ("NotCommitted", "free", 0, 0),
    "run(pay cancel pay)": ("LeaseLost", "cancelled", 1, 0),
    "test_case(run(tx(once pay)))": (None, "finished", 0, 0),
    "test_case(run(tx(once pay rollback_only)))": ("NotCommitted", "free", 0, 0),
}
SQLALCHEMY = {
    "run(core(once pay))": (None, "finished", 1, 1),
    "run(core(pay cancel))": ("LeaseLost", "cancelled", 0, 0),
    "run(session(read))": (None, "finished", 0, 0),
    "run(session(clear))": ("NotCommitted", "free", 0, 0),
    "run(autocommit(pay))": (None, "finished", 1, 0),
    "tx(try(run(once pay throw)))": ("NotCommitted", "free", 0, 0),
    "item(pay)": (None, "dead", 0, 0),
}
PSYCOPG = {
    "run(autocommit(tx(once pay)))": (None, "finished", 1, 1),
    "run(autocommit(tx(pay throw)))": ("OSError", "free", 0, 0),
    "run(plain(once pay))": (None, "finished", 1, 1),
    "run(plain(once pay bad_sql))": ("NotCommitted", "free", 0, 0),
    "run(plain(gate pay rollback_only))": ("NotCommitted", "free", 0, 0),
    "run(plain(try(savepoint(once pay throw))))": ("NotCommitted", "free", 0, 0),
    "plain(run(once pay bad_sql))": ("NotCommitted", "free", 0, 0),
    "plain(try(run(once pay throw)))": (None, "free", 0, 0),
    "item(plain(once pay bad_sql))": (None, "dead", 0, 0),
}
ENDINGS = {
    "django": COMMON | FRAMEWORK | DJANGO,
    "sqlalchemy": COMMON | FRAMEWORK | SQLALCHEMY,
    "psycopg": COMMON | PSYCOPG,
    "psycopg2": COMMON | PSYCOPG,
}


@pytest.fixture(scope="module")
def applications(place):
    """One at a time, because each has a worker for the same kind."""
    running = []

    def of(framework):
        if running and running[0].framework != framework:
            running.pop().end()
        running[:] = running or [Application(place, framework)]
        return running[0]

    yield of
    running.pop().end()


@pytest.mark.parametrize(("framework", "script"), [(one, script) for one in ENDINGS for script in ENDINGS[one]])
def test_ending(applications, name, framework, script):
    error, *rest = applications(framework).outcome(name, script)
    expected, *expected_rest = ENDINGS[framework][script]
    assert rest == expected_rest
    assert error if expected == "failure" else error == expected  # each driver has its own class for a failure


def test_unknown_outcome__finishes_with_a_warning(applications, name):
    app = applications("psycopg2")
    assert app.outcome(name, "plain(run(once pay))") == (None, "finished", 1, 1)
    assert "cannot tell whether its gated transaction committed: it is still open" in app.process.log_tail()


@pytest.mark.parametrize(
    ("framework", "first"),
    [
        ("psycopg2", "run(plain(once:a pay) throw)"),
        ("psycopg2", "autocommit(run(pay throw))"),
        ("psycopg2", "autocommit(run(pay tx(pay throw)))"),
        ("sqlalchemy", "run(tx(once:a pay) throw)"),
        ("sqlalchemy", "run(try(tx(pay throw)) autocommit(pay_in_select) throw)"),
        ("django", "run(pay_by_driver throw)"),
        ("django", "run(pay tx(pay throw))"),
        ("django", "run(pay_in_select tx(pay throw))"),
        ("django", "run(pay_by_callproc tx(pay throw))"),
        ("django", "run(pay throw)"),
        ("django", "run(tx(pay_in_select) throw)"),
        ("django", "run(tx(once:a pay) expire)"),
    ],
)
def test_basis__committed_work_is_not_continued_at_another_rate(place, applications, name, framework, first):
    app = applications(framework)
    app.call(name, first)
    app.set_rate(name, 10)
    answer = app.call(name, "run(tx(once:a pay) tx(once:b pay))")
    assert (answer["error"], app.rates(name), state_of(place, name)) == ("BasisChanged", [70], "free")
    assert "afresh" in answer["message"]
    assert "leasectl start-over" in place.ctl("show", f"settlement/{name}")
    if "once:a" in first:
        assert "would skip" in app.call(name, "run(tx(clear once:a pay))", afresh=True)["message"]
    assert app.call(name, "run(tx(clear pay_in_select))", afresh=True)["error"] is None and app.rates(name) == [10]


@pytest.mark.parametrize("loss", ["cancel", "expire"])
def test_basis__a_loss_that_committed_nothing_does_not_block_the_retry(place, applications, name, loss):
    app = applications("django")
    assert app.call(name, f"run(tx(read) tx(once pay {loss}))", transactional=True)["error"] == "LeaseLost"
    if loss == "cancel":
        place.ctl("retry", f"settlement/{name}", "--actor", "test", "--reason", "test")
    app.set_rate(name, 10)
    app.call(name, "run(tx(once pay))")
    assert (app.rates(name), state_of(place, name)) == ([10], "finished")


@pytest.mark.parametrize(
    ("framework", "first", "is_declared", "error"),
    [
        ("django", "run(read_orm tx(pay throw))", True, None),
        ("django", "run(read_orm tx(pay throw))", False, "BasisChanged"),
        ("django", "tx(run(pay throw))", False, None),
        ("sqlalchemy", "tx(read run(clear) throw)", False, None),
    ],
)
def test_basis__leaves_out_only_transactional_rollbacks(applications, name, framework, first, is_declared, error):
    app = applications(framework)
    app.call(name, first, transactional=is_declared)
    app.set_rate(name, 10)
    assert app.call(name, "run(tx(pay))")["error"] == error


@pytest.mark.parametrize("lease", ["run", "item"])
def test_result__keeps_decimals_dates_and_uuids(place, applications, name, lease):
    applications("django").call(name, f"{lease}(finish:typed)")
    assert result_of(place, name, "finished")["result"] == {
        "total": "12345678901234567890.10",
        "at": "2026-06-30T23:59:59.123456+09:00",
        "days": {"2026-06-30": ["03:00:01", "00000000-0000-0000-0000-000000000001"]},
    }
