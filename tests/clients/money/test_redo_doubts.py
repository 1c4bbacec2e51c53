"""An operator follows what `leasectl stuck` says about the redo of a released period."""

import re
import shlex

import pytest

from leasectl import NO, YES

WHO = ("--actor", "ann", "--reason", "a test")


def redo(month, rows):
    month.ctl("start-over", month.run, "--discard", "--new-rates", "--despite", month.release_job, *WHO).check(YES)
    month.earn(rows)
    assert month.compute() == "finished"


def listed(month, problem, code):
    return [entry for entry in month.problems(problem) if entry["code"] == code]


def test_merged_seller__is_paid_again_only_after_a_dismissal(month):
    month.earn({"1": 70, "7": 5000})
    assert (month.compute(), month.release()) == ("finished", "finished")
    month.payer.work(month.kind, "no")
    month.await_counts(sent=2)
    redo(month, {"1": 80, "9": 5000})
    assert month.release() == "not_ready"
    (doubt,) = listed(month, "doubted", "redo_overpays")
    assert "would send 5000 to '9', although it has paid too much already: 5000 to '7'" in doubt["cause"]
    assert "paid twice" in doubt["choices"][-1]["condition"]
    if not month.is_blind:  # A server that hides a job's tables is advised no further redo.
        month.follow(doubt, "--despite")
        assert month.compute() == "finished"
        (doubt,) = listed(month, "doubted", "redo_overpays")
    month.follow(doubt, "--doubts")
    assert month.release() == "finished"
    month.await_counts(sent=2)
    assert month.received() == {"1": [70], "7": [5000], "9": [5000]}
    assert (list(month.reported()), month.differences()) == (["differences"], {"1": "10", "7": "-5000"})


def test_payment_by_hand_after_the_redo__holds_the_release(month):
    month.earn({"7": 5000})
    month.bank.fate = lambda reference: "refused" if reference.endswith("/7") else "ok"
    assert (month.compute(), month.release()) == ("finished", "finished")
    month.payer.work(month.kind, "no")
    month.await_counts(refused=1)
    redo(month, {"9": 5000})
    month.ctl("transfer", "resolve", f"{month.kind}/{month.run}/7", "--paid-elsewhere", *WHO).check(YES)
    assert month.release() == "not_ready"
    (doubt,) = listed(month, "blocked", "redo_in_doubt")
    month.follow(doubt, "--doubts")
    assert month.release() == "finished"
    month.await_counts(sent=1)
    assert (month.received(), month.problems("blocked")) == ({"9": [5000]}, [])


def test_paid_marks_that_a_redo_discards__are_listed_and_restored(month):
    def marked():
        return month.app.query("SELECT payee FROM royalty WHERE status = 'paid'")

    month.earn({"ann.marks": 70})
    assert (month.compute(), month.release()) == ("finished", "finished")
    month.payer.work(month.kind, "no")
    month.await_counts(sent=1)
    month.redo({"ann.marks": 70, "bo": 5})
    assert month.release() == "finished"
    month.await_counts(sent=2)
    (report,) = listed(month, "late_change", "paid_marks_lost")
    assert marked() == []
    advice = re.search(r"(?s)UPDATE payout.*?'sent'\)", month.ctl("explain", "paid_marks_lost").check(YES).out)[0]
    for theirs, ours in {"payout": "royalty", "seller_id": "payee", "settlement/royalties/2026-06": month.run}.items():
        advice = advice.replace(theirs, ours)
    month.app.query(advice)
    month.follow(report, "dismiss")
    assert (sorted(marked()), month.problems("late_change")) == ([("ann.marks",), ("bo",)], [])
    assert len(month.app.query("SELECT * FROM booked")) == 2


def test_refund_in_a_sealed_payout__is_reported_and_the_redo_names_its_loss(month):
    month.earn({"ann": 70})
    assert month.compute() == "finished"
    for amount, count in ((60, 1), (70, 0), (60, 1)):
        month.app.query("UPDATE royalty SET amount = %s", str(amount))
        assert month.release(seal="none") == "not_ready"
        assert len(listed(month, "blocked", "payouts_edited")) == count
    (problem,) = month.problems("blocked")
    assert "refund" in problem["choices"][-1]["destroys"]
    assert "refund" in month.ctl("start-over", month.run, "--discard", *WHO).check(YES).err


@pytest.mark.default_for("postgresql-django")
def test_redo_of_a_corrected_period__says_so_and_waits(month):
    month.earn({"ann": 70})
    assert month.compute() == "finished"
    change = ("holder=a", "code=changed", "reason=a sale is late [late_rows]", "--wait")
    month.ctl("send", "settlement.report", f"{month.job}/{month.period}", *change).check(YES)
    month.follow(listed(month, "late_change", "late_rows")[0], "dismiss")
    assert "a correction may have made up" in month.ctl("start-over", month.run, "--discard", *WHO).check(YES).err
    assert (month.compute(), month.release()) == ("finished", "not_ready")
    month.follow(listed(month, "doubted", "redo_pays_corrected")[0], "--doubts")
    assert month.release() == "finished"


@pytest.mark.default_for("postgresql-django")
def test_redo_by_another_version__waits_unless_new_rates_are_meant(month):
    def redo_with(version, *options):
        month.ctl("start-over", month.run, "--discard", *options, *WHO).check(YES)
        month.earn({"ann": 70 + version})
        assert month.compute(version=version) == "finished"
        return len(listed(month, "doubted", "redo_other_rates"))

    month.earn({"ann": 70})
    assert month.compute() == "finished"
    # The second redo is still compared with the first result.
    assert [redo_with(1), redo_with(1), redo_with(1, "--new-rates")] == [1, 1, 0]


def test_dismissal_of_a_difference__does_not_cover_that_of_a_later_redo(month):
    month.earn({"ann": 70})
    assert (month.compute(), month.release()) == ("finished", "finished")
    month.payer.work(month.kind, "no")
    month.await_counts(sent=1)
    earlier = None
    for amount in (80, 90):
        month.redo({"ann": amount})
        assert month.release() == "finished"
        problem = month.reported()["differences"]
        if earlier:
            assert "nothing was dismissed" in month.ctl(*shlex.split(earlier)[1:]).check(NO).err
        earlier = problem["choices"][-1]["command"]
        month.run_advice(earlier)
        assert month.reported() == {}
