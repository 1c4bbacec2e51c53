"""Output that cannot be discarded, after a change halfway; and what `stuck` says of a job that comes after another."""

import pytest

from payers import KIND
from services import result_of

WHO = ("--actor", "ann", "--reason", "a test")
RATES = {"a": 70, "b": 70, "c": 70, "d": 70}
KEPT = {"seal": [], "keep": "royalty"}
REVERSE = (
    "INSERT INTO royalty SELECT period, payee, '', -sum(cents), 'reversal' FROM (SELECT * FROM royalty) r "
    "GROUP BY period, payee"
)


def cents(month):
    return [int(total) for (total,) in month.app.query("SELECT sum(cents) FROM royalty GROUP BY payee ORDER BY payee")]


def half_paid(month, **options):
    month.earn(RATES)
    assert month.compute(**options, crash=True) not in ("finished", "not_ready")
    month.app.query("UPDATE earning SET amount = '80'")


@pytest.mark.parametrize(
    "options",
    [KEPT, {"seal": [], "discard": "SELECT 1"}, {"seal": [], "discard": "DELETE FROM no_such_table"}],
    ids=["kept", "left", "failed"],
)
def test_refusal_to_start_over__changes_nothing(month, options):
    half_paid(month, **options)
    for _ in range(2):
        try:
            outcome = month.compute(**options)
        except Exception as error:  # the driver's own, in Python
            outcome = str(error)
        assert outcome != "finished" and cents(month) == [70, 70]
    month.app.query("UPDATE earning SET amount = '70'")
    assert (month.compute(**options), cents(month)) == ("finished", [70] * 4)


@pytest.mark.parametrize("change", ["rate", "version"])
def test_accepted_change__goes_on_and_names_the_actor(month, change):
    half_paid(month, **KEPT)
    options = KEPT | {"version": 2} if change == "version" else KEPT
    assert month.ctl("retry", month.run, "--accept-change", *WHO).code == 1
    assert month.compute(**options).startswith("BasisChanged")
    (problem,) = month.problems("failed")
    assert "discard that" not in problem["cause"] and "start-over" not in str(problem["choices"])
    month.follow(problem, "--accept-change")
    assert (month.compute(**options), cents(month)) == ("finished", [70, 70, 80, 80])
    (accepted,) = result_of(month.place, f"{month.job}/2026-06", "finished")["result"]["accepted"]
    assert accepted["actor"] == "NAME" and ("version changed" in accepted["change"]) == (change == "version")
    assert month.result()["accepted"] == [accepted] and month.problems("failed") == []


def test_acceptance__covers_one_change(month):
    half_paid(month, **KEPT)
    assert month.compute(**KEPT).startswith("BasisChanged")
    month.ctl("retry", month.run, "--accept-change", *WHO).check(0)
    assert not month.compute(**KEPT, crash=True).startswith("BasisChanged")
    month.app.query("UPDATE earning SET amount = '90'")
    assert month.compute(**KEPT).startswith("BasisChanged") and cents(month) == [70, 70]


def test_acceptance__does_not_cover_rows_that_are_gone(month):
    half_paid(month, **KEPT)
    assert month.compute(**KEPT).startswith("BasisChanged")
    month.app.query("DELETE FROM royalty WHERE payee = 'a'")
    month.ctl("retry", month.run, "--accept-change", *WHO).check(0)
    assert month.compute(**KEPT).startswith("BasisChanged") and cents(month) == [70]


def test_discard__may_book_reversals(month):
    options = {"seal": ["payee", "SUM(cents)"], "discard": REVERSE}
    half_paid(month, **options)
    assert month.compute(**options, crash=True) != "finished" and cents(month) == [80, 80]
    month.app.query("UPDATE earning SET amount = '90'")
    assert (month.compute(**options), cents(month)) == ("finished", [90] * 4)
    assert month.app.query("SELECT count(*) FROM royalty") == [(12,)]


def test_follower__is_never_told_to_discard(month):
    month.earn(RATES)
    assert month.compute(seal=[]) == "finished"
    follow = lambda **more: month.payer.compute(month.release_job, month.period, {"follow": month.job} | more)  # noqa: E731
    follow(crash=True)
    month.app.query("UPDATE earning SET amount = '80' WHERE id = 4")
    assert "start-over" not in (refusal := follow()) and "keep its rows" in refusal
    (problem,) = month.problems("failed")
    assert "discard" not in str(problem) and "start-over" not in str(problem)
    month.follow(problem, "--accept-change")
    assert (follow(), month.app.query("SELECT count(*) FROM statement")) == ("finished", [(4,)])

    month.app.query("DELETE FROM leasehold_job WHERE run LIKE %s", f"{KIND}/{month.release_job}/%")
    assert follow().startswith("Lease")
    (problem,) = month.problems("failed")
    assert "discard" not in str(problem["choices"]) and "start-over" not in problem["command"]


def test_follower__reports_rows_that_no_longer_match_their_count(month):
    month.earn(RATES)
    assert month.compute(seal=[]) == "finished"
    month.app.query("DELETE FROM royalty WHERE payee = 'a'")
    assert month.payer.compute(month.release_job, month.period, {"follow": month.job}) == "finished"
    (problem,) = month.problems("late_change")
    assert "finished with 4 rows in royalty.period, and this job found 3" in problem["cause"]


def test_period_that_is_reopened_after_its_follower_was_closed__is_listed(month):
    month.earn(RATES)
    assert month.release() == "not_ready"
    month.ctl("close", f"{KIND}/{month.release_job}/2026-06", "--paid-elsewhere", *WHO).check(0)
    assert (month.compute(), month.problems("late_change")) == ("finished", [])
    month.redo(RATES)
    (problem,) = month.problems("late_change")
    assert problem["cause"].startswith("it was closed, but an operator has since reopened this period")
    month.follow(problem, "dismiss")
    assert month.problems("late_change") == []
