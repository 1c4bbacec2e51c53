"""What holds a release, and what a redo pays. ReleasesTest.java has the same for Java."""

import datetime
import json

import pytest
from payroll import JUNE, KIND, Crash

import leasehold
from leasehold._db import sql
from leasehold._job.inherited_calendar import choose_first
from leasehold._job.sealing.sealed_rows import SealedRows
from leasehold._job.store.calendar_row import CalendarNote
from rule_tables import rows

TWICE = "ann 10; ann 10; bo 300"


def test_seal_that_is_not_approved__is_not_released(payroll):
    seal = payroll.seal("ann 1")
    assert (payroll.release(lambda result: result.seal == "another"), payroll.send()) == ("NOT_READY", "")
    assert (payroll.release(lambda result: result.seal == seal), payroll.send()) == ("FINISHED", "ann=1")


def test_release__takes_its_jobs_calendar_and_kind_and_leaves_no_period_out_unasked(payroll):
    def release(**options):
        return payroll.client.release("send", after="pay", to="transfers", approved=lambda _: True, **options).name

    with pytest.raises(leasehold.LeaseError, match="no calendar of a sealed job with that name"):
        release()
    first = f"{datetime.datetime.now(datetime.UTC) - datetime.timedelta(days=160):%Y-%m}"
    calendar = leasehold.Calendar("month", first=first, zone="UTC", catch_up=9, delay=62 * 86400)
    payroll.settle(period=calendar, kind="share-ratio", seal=leasehold.Seal(payee="payee", amount="amount"))
    sealed = [period for (period,) in payroll.query("SELECT DISTINCT period FROM payout ORDER BY 1")]
    assert release(first=sealed[1]) == "FINISHED"
    with pytest.raises(leasehold.LeaseError, match=f"{sealed[0]} to send them, or {sealed[1]} if they were paid"):
        release()
    payroll.send()
    assert {one.reference.rpartition("/")[0] for one in payroll.bank} == {
        f"share-ratio/pay/{one}" for one in sealed[1:]
    }
    assert (release(first=sealed[0]), release()) == ("FINISHED", "ALREADY_FINISHED")
    payroll.send()
    assert len(payroll.bank) == 3 * len(sealed)


@pytest.mark.parametrize(("given", "record", "first"), rows("followers", 3))
def test_first_period(given, record, first):
    old = CalendarNote(first="2026-03")
    own = {"none": None, "old": old}.get(record, old._replace(terms={"first": record}))
    assert (choose_first(None if given == "-" else given, own, "2026-01") or "refused") == first


@pytest.mark.parametrize(("asked", "is_rechecked", "waiting", "seconds"), rows("holds", 4))
def test_delay_of_a_hold(asked, is_rechecked, waiting, seconds):
    delay_s = leasehold._money.hold_rechecks.delay_s
    assert delay_s(int(asked), is_rechecked=is_rechecked == "yes", waiting_count=int(waiting)) == int(seconds)


def test_approval_that_is_no_function__is_refused(payroll):
    payroll.seal("ann 1")
    with pytest.raises(TypeError, match="needs approved=, a function"):
        payroll.release(False)


@pytest.mark.parametrize(
    "edit",
    [
        "UPDATE payout SET amount = 7000 WHERE payee = 'ann'",
        "UPDATE payout SET currency = 'USD'",
        "DELETE FROM payout WHERE payee = 'bo'",
        "INSERT INTO payout (period, payee, amount) VALUES ('2026-06', 'eve', 1)",
    ],
    ids=["amount", "also", "deleted", "added"],
)
def test_rows_that_differ_from_their_seal__are_not_released(payroll, edit):
    payroll.seal("ann 1; bo 2", also="currency")
    payroll.query(edit)
    assert payroll.release().endswith("have changed since they were sealed [unsendable]") and payroll.send() == ""


def test_rows_that_change_after_the_release__change_no_transfer(payroll):
    payroll.seal("ann 1")
    payroll.release()
    payroll.query("UPDATE payout SET amount = 7000")
    assert payroll.send() == "ann=1"


def test_doubt__holds_the_release_until_it_is_dismissed(payroll):
    def state(chunk):
        sql.change(chunk.connection, "INSERT INTO statement VALUES (%s, 1), (%s, 2)", JUNE, JUNE)
        return leasehold.DONE

    payroll.settle(state, name="import", output="statement.period")
    payroll.query("DELETE FROM statement WHERE amount = 2")
    payroll.seal("ann 1", after="import")
    assert (payroll.release(), payroll.send()) == ("NOT_READY", "")
    payroll.kit.dismiss_doubts(KIND, f"pay/{JUNE}")
    assert (payroll.release(), payroll.send()) == ("FINISHED", "ann=1")


def test_period_without_a_seal__is_not_released(payroll):
    payroll.settle()
    assert "finished without a seal" in payroll.release(lambda _: False) and payroll.send() == ""


def test_fault_at_the_finish__needs_a_redo_and_no_approval(payroll, caplog):
    payroll.seal("ann 10; ann -", "SUM(amount)")
    assert "cannot be released, because it has no amount in a row" in caplog.text
    assert "no amount in a row" in payroll.client.result_of("pay", JUNE).doubts[0]
    payroll.query("DELETE FROM payout WHERE amount IS NULL")
    assert "no amount in a row" in payroll.release(lambda _: False) and payroll.send() == ""
    payroll.start_over()
    payroll.seal("ann 10; ann 5", "SUM(amount)")
    assert (payroll.release(lambda _: False), payroll.send()) == ("NOT_READY", "")
    assert (payroll.release(), payroll.send()) == ("FINISHED", "ann=15")


def test_row_without_an_amount__is_found_again_at_the_release(payroll):
    payroll.seal(TWICE, "SUM(amount)")
    payroll.query("INSERT INTO payout (period, payee) VALUES (%s, 'ann')", JUNE)
    assert "no amount in a row" in payroll.release() and payroll.send() == ""


def test_list_that_lacks_a_payee__is_not_released(payroll, monkeypatch):
    """Whatever has kept the rows from being grouped."""
    monkeypatch.setattr(SealedRows, "is_aggregate", False)
    payroll.seal(TWICE, "ROUND(SUM(amount))")
    assert "whom its sealed list lacks" in payroll.release() and payroll.send() == ""


def test_list__warns_of_uncompared_commits_but_the_release_goes_on(payroll):
    """tests/clients/jobs/test_job_digests.py shows when a job records that code."""
    payroll.seal("ann 1")
    assert payroll.client.sealed_list("pay", JUNE).warnings == ()
    payroll.edit_record("last_position = replace(last_position, 'no_check', 'uncompared_commits')")
    (warning,) = payroll.client.sealed_list("pay", JUNE).warnings
    assert warning.startswith("settlement/pay has no guard") and payroll.release() == "FINISHED"


def forget_the_check(payroll):
    """Leaves the plan as release 0.6.0 stored it. compat/test_released_money.py has that release itself."""
    ((text,),) = payroll.query("SELECT last_position FROM leasehold_test_job WHERE part = ''")
    plan = {key: value for key, value in json.loads(text).items() if key not in ("seal_checked", "unsendable")}
    payroll.edit_record("last_position = %s", json.dumps(plan))


def test_unchecked_seal__is_checked_although_its_copy_exists(payroll, monkeypatch):
    def crash(*_, **__):
        raise Crash

    payroll.seal("ann 130000; ann 100 currency=USD", "SUM(amount)", "currency")
    forget_the_check(payroll)
    with monkeypatch.context() as as_before, pytest.raises(Crash):
        as_before.setattr("leasehold._money.sealed_copy.find_fault", lambda _: None)
        as_before.setattr(leasehold.Outbox, "enqueue_all", crash)
        payroll.release()
    assert "adds up the currencies" in payroll.release() and payroll.send() == ""


def test_redo_during_the_release__is_not_sent_under_the_old_approval(payroll, monkeypatch):
    """The period gets a new fence, as from a redo, once the release has made its copy."""
    payroll.seal("ann 1")
    monkeypatch.setattr(payroll.kit._backend, "after_commit", lambda _: payroll.edit_record("fence = 100"))
    with pytest.raises(leasehold.NotCommitted, match="started over during its release"):
        payroll.release()
    assert payroll.send() == ""


def test_period_that_earlier_code_has_begun_to_send__is_not_released(payroll):
    payroll.seal("ann 1; bo 2")
    payroll.crash_at(1, name="send", after="pay", output=None)
    with pytest.raises(leasehold.LeaseError, match="earlier code of this job has begun to send it"):
        payroll.release()
    assert payroll.send() == ""


def test_redo__needs_a_new_approval_and_pays_nobody_again(payroll):
    def send(transfer):
        if transfer.payee == "late":
            raise leasehold.BankUnavailable
        payroll.bank.append(transfer)

    def release(seal):
        return payroll.release(lambda result: result.seal == seal)

    first = payroll.seal("same 1; more 2; gone 3; late 4")
    assert (release(first), payroll.send(send)) == ("FINISHED", "gone=3 more=2 same=1")
    payroll.start_over()
    second = payroll.seal("same 1; more 20; late 40; new 5")
    payroll.kit.dismiss_doubts(KIND, f"pay/{JUNE}")
    assert (release(first), release(second)) == ("NOT_READY", "FINISHED")
    payroll.send()
    assert payroll.send() == "gone=3 late=40 more=2 new=5 same=1"
    assert {payroll.kit.state("transfers", f"{KIND}/pay/{JUNE}/{payee}") for payee in ("more", "gone")} == {"finished"}
    assert "for 2 of its payees" in payroll.kit._coordinator.reports[KIND, f"pay/{JUNE}"].reason


@pytest.mark.parametrize(
    ("earnings", "refusal"), [(TWICE, "has 2 rows for the payee 'ann'"), ("ann many", "no plain decimal number")]
)
def test_list_that_cannot_be_sent__is_not_shown_to_an_approver(payroll, earnings, refusal):
    payroll.seal(earnings)
    with pytest.raises(leasehold.Unsendable, match=refusal):
        payroll.client.sealed_list("pay", JUNE)
    assert refusal in payroll.release() and payroll.ending(f"send/{JUNE}") == ("free", "unsendable")
    assert payroll.kit.lease(KIND, f"send/{JUNE}").reason.startswith(f"{KIND}/pay/{JUNE} has")


def test_period_without_a_seal__has_no_list(payroll):
    payroll.settle()
    with pytest.raises(leasehold.Unsendable, match="finished without a seal"):
        payroll.client.sealed_list("pay", JUNE)


def test_release__publishes_what_it_has_enqueued(payroll):
    seal = payroll.seal("ann 1; bo 2; cy 0")
    payroll.release()
    transfers = {"kind": "transfers", "prefix": f"{KIND}/pay/{JUNE}/", "count": 2, "last": "cy"}
    result = payroll.kit.lease(KIND, f"send/{JUNE}").result
    assert result == {"version": 0, "totals": {"amount": "3"}, "transfers": transfers}
    assert payroll.kit.lease("transfers", f"{KIND}/pay/{JUNE}/bo").payload == {"amount": "2", "seal": seal}


def test_redo__enqueues_no_payee_who_is_paid_except_the_last(payroll):
    payroll.seal("ann 1; bo 2; cy 3")
    payroll.release()
    payroll.send()
    payroll.start_over()
    payroll.seal("ann 1; bo 20; cy 3")
    payroll.release()
    states = [payroll.kit.state("transfers", f"{KIND}/pay/{JUNE}/{payee}") for payee in ("ann", "bo", "cy")]
    assert states == ["finished", "ready", "ready"]


def test_item__has_a_currency_only_with_an_amount(payroll):
    seal = payroll.seal("ann 1 note=1.00; bo 1 note=0.00", "note", currency="currency")
    payroll.release()
    payloads = [payroll.kit.lease("transfers", f"{KIND}/pay/{JUNE}/{payee}/KRW").payload for payee in ("ann", "bo")]
    assert payloads == [{"amount": "1.00", "currency": "KRW", "seal": seal}, {"amount": "0", "seal": seal}]


def test_empty_period__is_released_with_a_total_of_zero(payroll):
    payroll.settle(lambda _: leasehold.DONE, allow_empty=True, seal=leasehold.Seal(payee="payee", amount="amount"))
    assert (payroll.release(), payroll.client.result_of("send", JUNE).totals) == ("FINISHED", {"amount": 0})


def test_release_that_continues__pays_from_its_copy_whatever_the_rows_say(payroll):
    payroll.seal(TWICE, "SUM(amount)")
    payroll.kit.crash_after(KIND, f"send/{JUNE}", 1)
    with pytest.raises(leasehold.LeaseLost):
        payroll.release()
    payroll.query("UPDATE payout SET amount = 7000")
    assert (payroll.release(), payroll.send()) == ("FINISHED", "ann=20 bo=300")


def test_broken_seal__is_blamed_on_an_earlier_release_only_if_it_was_never_checked(payroll):
    payroll.seal(TWICE, "SUM(amount)")
    payroll.query("UPDATE payout SET amount = 7000")
    assert payroll.release().endswith("since they were sealed [unsendable]")
    payroll.edit_record("last_position = json_remove(last_position, '$.seal_checked')")
    assert "0.6.0 has sealed them wrongly" in payroll.release()


def test_redo_that_adds_a_currency__does_not_pay_again_what_a_release_without_a_note_has_paid(released):
    released.send()
    released.query("DELETE FROM leasehold_test_job WHERE run LIKE '%~released%'")
    released.start_over()
    released.seal("ann 70", currency="currency")
    assert (released.release(), released.send()) == ("FINISHED", "ann=70")


def test_period_that_earlier_code_has_sent__is_not_released_after_a_redo(payroll):
    payroll.seal("ann 1")
    payroll.settle(lambda _: leasehold.DONE, name="send", after="pay", output=None)
    payroll.start_over()
    payroll.seal("ann 2")
    assert (payroll.release(), payroll.send()) == ("ALREADY_FINISHED", "")


def test_database_that_can_have_no_outbox__releases_nothing(payroll):
    payroll.seal("ann 1")
    payroll.kit._backend.outboxes = None
    with pytest.raises(ValueError, match="the outbox needs PostgreSQL"):
        payroll.release(pytest.fail)


def test_period_that_code_without_a_plan_has_begun_to_send__is_not_released(payroll):
    payroll.seal("ann 1; bo 2")
    payroll.crash_at(1, name="send", output=None)
    payroll.edit_record("last_position = NULL", job="send")
    with pytest.raises(leasehold.LeaseError, match="earlier code of this job has begun to send it"):
        payroll.release()
