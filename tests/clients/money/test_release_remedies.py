"""What goes wrong around a release: refusals, redos and outages. The operator does what `stuck` says."""

import shlex

import pytest

from bank import ACCOUNT
from payers import KIND
from sealed_months import PAID, PAYEES, WHO, enqueued, received, sealed
from services import result_of
from waiting import eventually


def names_a_complete_statement(advice):
    """Whoever trusts a statement that lags pays twice."""
    return all(words in advice for words in ("statement", "covers", "last attempt", "twice"))


def condition_of(problem, word):
    (condition,) = (one["condition"] for one in problem["choices"] if word in one["command"].split())
    return condition


def test_payee_whose_account_is_closed__holds_up_nobody_and_is_paid_after_a_retry(month):
    assert (month.result(), month.release()) == (None, "not_ready")
    seal = sealed(month)
    assert (month.release("another"), enqueued(month)) == ("not_ready", [])
    assert [month.release(seal), month.release(seal)] == ["finished", "already_finished"]
    assert (month.counts(), month.state()) == ({"waiting": 4}, "sending")
    month.bank.fate = lambda reference: "refused" if reference.endswith("/di") else "ok"
    month.payer.work(month.kind, "no")
    month.await_counts(sent=3, refused=1)
    (listed,) = month.ctl("transfer", "ls", f"{KIND}/{month.release_job}/2026-06", "-s", "unpaid", "-o", "json").json
    assert (listed["payee"], listed["amount"], ACCOUNT in listed["detail"]) == ("di", "90", True)
    assert (month.state(), month.problems("dead")) == ("sending", [])

    month.bank.fate = lambda _: "ok"
    month.follow(*month.problems("transfer_refused"), "retry")
    month.await_counts(sent=4)
    assert (received(month), len(month.app.query("SELECT * FROM booked"))) == (PAID, 4)
    eventually(lambda: month.state() == "finished")
    published = result_of(month.place, f"{month.job}/2026-06", "finished")["result"]
    assert published == {"version": 0, "rows": {"royalty.period": 5}, "totals": {"payees": "5"}, "seal": seal}
    assert result_of(month.place, f"{month.release_job}/2026-06", "finished")["result"]["totals"] == {
        "amount": "331.50"
    }


@pytest.mark.parametrize("period", ["2026-06", "month 2026-06"])
def test_redo_after_the_release__needs_a_new_approval_and_pays_nobody_again(month, period):
    period = period.replace("2026-06", month.use_last_month())
    first = sealed(month, {"same": 1, "more": 2, "gone": 3, "late": 4, "late-gone": 5})
    month.bank.fate = lambda reference: "unavailable" if "late" in reference else "ok"
    assert month.release(first, period) == "finished"
    month.payer.work(month.kind, "no")
    month.await_counts(sent=3, waiting=2)
    month.payer.stop()
    month.redo({"same": 1, "more": 20, "late": 40, "new": 6}, doubts=1)
    month.bank.fate = lambda _: "ok"
    month.payer.work(month.kind, "no")
    month.await_counts(sent=3, withheld=2)
    assert (month.state(), month.problems("braked"), month.problems("dead")) == ("sending", [], [])
    month.payer.stop()
    assert month.release(first, period) == "not_ready" and len(month.received()) == 3
    assert month.release(month.result()["seal"], period) == "finished"
    month.payer.work(month.kind, "no")
    month.await_counts(sent=4)
    assert month.received() == {"same": [1], "more": [2], "gone": [3], "late": [40], "new": [6]}
    assert month.differences() == {"gone": "-3", "more": "18"}
    (problem,) = month.problems("late_change")
    month.follow(problem, "dismiss")
    eventually(lambda: month.state() == "finished")


def half_sent_and_started_over(month, **options):
    """Its redo is refused."""
    seal = sealed(month, {"a": 1, "b": 2, "late": 3}, **options)
    month.bank.fate = lambda reference: "unavailable" if "late" in reference else "ok"
    assert month.release(seal) == "finished"
    month.payer.work(month.kind, "no")
    month.await_counts(sent=2, waiting=1)
    month.ctl("start-over", month.run, "--discard", "--new-rates", "--despite", month.release_job, *WHO).check(0)
    month.app.query("UPDATE earning SET amount = '9'")
    assert month.compute(**options).startswith("BasisChanged")
    month.await_counts(sent=2, withheld=1)
    month.payer.stop()
    month.bank.fate = lambda _: "ok"
    return seal, *month.problems("failed")


def test_redo_that_kept_rows_block__is_taken_back_and_the_rest_is_sent(month):
    seal, problem = half_sent_and_started_over(month, keep="royalty")
    month.follow(problem, "--accept-change")
    assert (month.compute(keep="royalty"), month.release(seal)) == ("finished", "finished")
    month.await_counts(sent=2, waiting=1)  # first, because a forwarder passes on no row of a paused kind
    month.ctl("pause", month.kind, *WHO).check(0)
    (paused,) = month.problems("paused")
    assert "file" not in str(paused["choices"])
    month.follow(paused, "resume")
    month.payer.work(month.kind, "no")
    month.await_counts(sent=3)
    assert month.received() == {"a": [1], "b": [2], "late": [3]}


def test_period_that_is_closed_after_its_release__leaves_no_transfer_in_the_queue(month):
    _, problem = half_sent_and_started_over(month, keep="royalty")
    assert names_a_complete_statement(condition_of(problem, "--paid-elsewhere"))
    month.follow(problem, "--paid-elsewhere")
    eventually(lambda: not month.app.keys(f"kind = '{month.kind}'"), 60)
    assert (month.counts(), month.state()) == ({"sent": 2, "withheld": 1}, "finished")


def test_close_before_paying__lets_one_operator_pay_and_stops_the_release(month):
    def close(job):
        return month.ctl("close", f"{KIND}/{job}/2026-06", "--before-paying", *WHO)

    seal = sealed(month)
    assert month.release("another") == "not_ready" and "do not pay" in close(f"{month.release_job}x").check(1).err
    eventually(lambda: month.ctl("jobs", f"{KIND}/{month.release_job}", "-o", "json").code == 0)
    assert [close(month.release_job).code for _ in range(2)] == [0, 1]
    assert (month.release(seal), enqueued(month)) == ("stopped", [])


def test_negative_payouts__have_their_own_advice_and_hide_no_closed_account(month):
    sealed(month, {"a-negative": -4, "z's closed": 3, "paid": 5})
    month.bank.fate = lambda reference: "refused" if "closed" in reference else "ok"
    assert month.release() == "finished"
    month.payer.work(month.kind, "yes")
    month.await_counts(sent=1, refused=2)
    closed, negative = month.problems("transfer_refused")
    assert (closed["code"], negative["code"]) == ("transfer_refused", "amount_negative")
    command = shlex.split(closed["cause"].partition(", run leasectl ")[2])
    (listed,) = month.ctl(*command, "-o", "json").json
    assert (listed["id"], listed["amount"], ACCOUNT in listed["detail"]) == (closed["subject"], "3", True)
    assert "leasectl retry" not in str(negative["choices"])
    month.follow(negative, "--amount")
    month.await_counts(sent=2, refused=1)
    assert (month.received(), month.differences()) == ({"paid": [5]}, {"a-negative": "-4"})


def test_refused_transfers__are_not_sent_by_a_later_release(month):
    sealed(month, {"by-hand": 1, "dismissed": 2, "listed": 3, "negative": -4})
    month.bank.fate = lambda _: "refused"
    assert month.release() == "finished"
    month.payer.work(month.kind, "yes")
    month.await_counts(refused=4)
    month.follow(month.problems("transfer_refused", "/by-hand")[0], "--paid-elsewhere")
    for payee in ("dismissed", "negative"):
        month.ctl("dismiss", f"{month.kind}/{month.run}/{payee}", *WHO).check(0)
    month.await_counts(sent=1, dropped=2, refused=1)
    month.bank.fate = lambda _: "ok"
    month.redo({"by-hand": 1, "dismissed": 2, "listed": 30, "negative": 4})
    assert month.release() == "finished"
    month.await_counts(sent=1, refused=2, dropped=1)  # A dismissal lasts while the amount does.
    assert month.received() == {}
    for payee in ("/negative", "/listed"):
        month.follow(month.problems("transfer_refused", payee)[0], "retry")
    month.await_counts(sent=3, dropped=1)
    assert month.received() == {"negative": [4], "listed": [30]}
    assert sorted(month.app.query("SELECT amount FROM booked")) == [("1",), ("30",), ("4",)]


def test_payment_by_hand__is_recorded_only_for_a_transfer_that_nobody_sends(month):
    def pay(payee):
        done = month.ctl("transfer", "resolve", f"{month.kind}/{month.run}/{payee}", "--paid-elsewhere", *WHO)
        return done.code, done.err

    sealed(month, {"cancelled": 1, "error": 2, "ok": 3})
    month.bank.fate = lambda reference: reference.rpartition("/")[2]
    assert month.release() == "finished"
    eventually(lambda: len(month.ctl("transfer", "ls", f"{KIND}/{month.release_job}/2026-06", "-o", "json").json) == 3)
    month.ctl("cancel", f"{month.kind}/{month.run}/cancelled", *WHO).check(0)
    assert pay("cancelled") == (
        0,
        "leasectl: recorded 1 as paid elsewhere; a worker only books it, and no release sends it\n",
    )
    assert pay("cancelled")[0] == 1 and "is recorded as paid elsewhere already" in pay("cancelled")[1]
    assert "the transfer is paid" in month.ctl("cancel", f"{month.kind}/{month.run}/cancelled", *WHO).check(1).err
    month.payer.work(month.kind, "no")
    month.await_counts(sent=2, undecided=1)
    for payee, cause in {"error": "is undecided", "ok": "is sent", "cancelled": "is sent", "x": "no release"}.items():
        assert pay(payee)[0] == 1 and cause in pay(payee)[1]
    month.app.query("DELETE FROM leasehold_transfer WHERE run = %s", month.run)  # as a restore does
    assert [pay(payee)[0] for payee in ("error", "ok")] == [1, 1]
    assert month.app.query("SELECT payee FROM leasehold_transfer WHERE run = %s", month.run) == []
    assert month.received() == {"ok": [3]}


def test_withheld_transfer_that_is_paid_by_hand__is_not_sent_by_the_next_release(month):
    seal, problem = half_sent_and_started_over(month, keep="royalty")
    eventually(lambda: not month.app.keys(f"kind = '{month.kind}'"), 60)
    month.ctl("transfer", "resolve", f"{month.kind}/{month.run}/late", "--paid-elsewhere", *WHO).check(0)
    month.payer.work(month.kind, "no")
    month.await_counts(sent=3)
    month.follow(problem, "--accept-change")
    assert (month.compute(keep="royalty"), month.release(seal)) == ("finished", "finished")
    eventually(lambda: not month.app.keys(f"kind = '{month.kind}'"), 60)
    assert (month.counts(), month.received()) == ({"sent": 3}, {"a": [1], "b": [2]})


def test_unknown_result_without_a_lookup__waits_for_a_person(month):
    sealed(month, {"unanswered": 1, "lost": 2, "error": 3})
    month.bank.fate, month.bank.forgets = lambda reference: reference.rpartition("/")[2], True
    assert month.release() == "finished"
    month.payer.work(month.kind, "no")
    month.await_counts(undecided=3)
    month.bank.fate = lambda _: "ok"
    month.ctl("retry", "--kind", month.kind, *WHO).check(0)
    month.await_counts(undecided=3)
    for problem in month.problems("transfer_undecided"):
        assert "--receipt" in condition_of(problem, "--sent")
        assert names_a_complete_statement(condition_of(problem, "--not-sent"))
        month.follow(problem, "--sent" if problem["subject"].rpartition("/")[2] in month.received() else "--not-sent")
    month.await_counts(sent=1, refused=2)
    assert month.received() == {"unanswered": [1]}
    for problem in month.problems("transfer_refused"):
        month.follow(problem, "retry")
    month.await_counts(sent=3)
    assert month.received() == {"unanswered": [1], "lost": [2], "error": [3]}
    who = month.app.query("SELECT DISTINCT resolved_by FROM leasehold_transfer WHERE run = %s", month.run)
    assert (who, len(month.app.query("SELECT * FROM booked"))) == ([("NAME: TEXT",)], 3)
    again = month.ctl("transfer", "resolve", f"{month.kind}/{month.run}/lost", "--not-sent", *WHO)
    assert (again.code, "is not undecided" in again.err) == (1, True)


@pytest.mark.default_for("postgresql-django")
def test_not_sent__only_records_and_leaves_the_payment_to_another_command(month):
    def resolve(payee, verdict):
        return month.ctl("transfer", "resolve", f"{month.kind}/{month.run}/{payee}", verdict, *WHO)

    month.bank.fate = lambda _: "lost"
    sealed(month, {"by-hand": 1, "retried": 2, "cancelled": 3})
    assert month.release() == "finished"
    month.payer.work(month.kind, "no")
    month.await_counts(undecided=3)
    month.bank.fate = lambda _: "ok"
    month.ctl("pause", month.kind, *WHO).check(0)
    for verb in ("retry", "cancel"):
        month.ctl(verb, f"{month.kind}/{month.run}/cancelled", *WHO).check(0)
    for payee in ("by-hand", "retried", "cancelled"):
        assert f"leasectl retry '{month.kind}/{month.run}/{payee}' " in resolve(payee, "--not-sent").check(0).err
    assert len(month.problems("transfer_refused")) == 3
    resolve("by-hand", "--paid-elsewhere").check(0)
    month.ctl("retry", "--kind", month.kind, *WHO).check(0)
    month.ctl("resume", month.kind, *WHO).check(0)
    month.await_counts(sent=2, refused=1)
    assert month.received() == {"retried": [2]}


@pytest.mark.default_for("postgresql-django")
def test_return_of_a_transfer_that_was_cancelled_too_late__is_left_out_of_a_bulk_retry(month):
    name = f"{month.kind}/{month.run}/fraud"
    month.bank.fate, month.bank.forgets = lambda _: "unanswered", True
    sealed(month, {"fraud": 1})
    assert month.release() == "finished"
    month.payer.work(month.kind, "no")
    month.await_counts(undecided=1)
    month.ctl("pause", month.kind, *WHO).check(0)
    for verb in ("retry", "cancel"):
        month.ctl(verb, name, *WHO).check(0)
    month.ctl("resume", month.kind, *WHO).check(0)
    month.ctl("transfer", "resolve", name, "--sent", *WHO).check(0)
    month.await_counts(sent=1)
    month.ctl("transfer", "resolve", name, "--returned", *WHO).check(0)
    month.await_counts(returned=1)
    assert "fraud" not in month.ctl("retry", "--kind", month.kind, "--dry-run").out


@pytest.mark.parametrize("lookup", ["yes", "no"])
def test_bank_that_is_down__brakes_the_kind_and_kills_no_transfer(month, lookup):
    month.ctl("kind", "set", month.kind, "--brake-after", "3", "--attempts", "1").check(0)
    sealed(month)
    month.bank.is_down = True
    assert month.release() == "finished"
    month.payer.work(month.kind, lookup)
    (problem,) = eventually(lambda: month.problems("braked"), 60, every=0.2)
    assert "BankUnavailable" in problem["cause"] and ACCOUNT not in problem["cause"]
    month.bank.is_down = False
    month.await_counts(sent=4)
    assert received(month) == PAID


def test_period_that_earlier_code_has_begun_to_send__is_not_released(month):
    sealed(month)
    old = {"follow": month.job, "crash": True}
    assert month.payer.compute(month.release_job, month.period, old) not in ("finished", "not_ready")
    refusal = month.release()
    assert "earlier code of this job has begun to send it" in refusal and enqueued(month) == []
    (problem,) = month.problems("blocked")
    assert names_a_complete_statement(refusal) and names_a_complete_statement(problem["cause"])
    assert month.payer.compute(month.release_job, month.period, {"follow": month.job}) == "finished"
    month.redo(PAYEES | {"ann": 1})
    assert (month.release(), enqueued(month)) == ("already_finished", [])


def test_period_without_a_seal__is_left_to_the_earlier_code(month):
    sealed(month, seal=[])
    assert "code that sent the periods before it" in month.release()
    (problem,) = month.problems("failed")
    assert any("finished without a seal" in one["condition"] and not one.get("destroys") for one in problem["choices"])
    assert month.payer.compute(month.release_job, month.period, {"follow": month.job}) == "finished"
    assert (month.release(), enqueued(month), month.problems("failed")) == ("already_finished", [], [])


def test_transfers_that_wait_for_six_hours__are_listed(month):
    sealed(month)
    assert (month.release(), month.problems("unsent")) == ("finished", [])
    aging = "UPDATE lease.period_history SET changed_at = changed_at - interval '6 hours' WHERE job = %s"
    month.place.database.query(aging, [month.release_job])
    month.follow(*month.problems("unsent"), "ls")
    month.payer.work(month.kind, "no")
    eventually(lambda: month.problems("unsent") == [], 60, every=0.2)


def test_release_that_has_enqueued_nothing__does_not_hold_up_a_redo(month):
    seal = sealed(month, {"a": 1, "b": 2})
    month.app.query("UPDATE royalty SET amount = '9'")
    assert month.release(seal).startswith("Unsendable")
    month.ctl("start-over", month.run, "--discard", *WHO).check(0)
    month.compute_again()
    assert month.release() == "finished"
    assert "may have sent money" in month.ctl("start-over", month.run, "--discard", *WHO).check(1).err


@pytest.mark.default_for("postgresql-django")
def test_release_that_has_sent_an_earlier_seal__holds_up_a_redo(month):
    sealed(month, {"a": 1})
    month.release()
    month.payer.work(month.kind, "no")
    month.await_counts(sent=1)
    month.redo({"a": 2})
    month.app.query("UPDATE royalty SET amount = '9'")
    assert month.release().startswith("Unsendable")
    assert "may have sent money" in month.ctl("start-over", month.run, "--discard", *WHO).check(1).err
