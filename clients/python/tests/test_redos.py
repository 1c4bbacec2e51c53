"""Every row of redos.txt. tests/clients/money/test_seals_on_servers.py runs them on the servers."""

import json
import re

import pytest
from payroll import JUNE, KIND

import leasehold
from leasehold._db import sql
from leasehold._reason import Reason
from rule_tables import rows

JULY = "2026-07"
REDOS, CARRIED, KEPT_BACK, MARKS = rows("redos", 4), rows("redos", 5), rows("redos", 3), rows("redos", 2)


def send_by_name(transfer):
    if transfer.payee == "refused" and transfer.currency != "USD":
        raise leasehold.TransferRefused
    if transfer.payee == "lost":
        raise TimeoutError
    if transfer.payee in ("filed", "restored") and transfer.currency != "USD":
        return leasehold.to_batch_file(transfer)
    return "receipt"


def hold_by_name(_connection, transfer):
    return "unverified" if transfer.payee == "held" and transfer.currency != "USD" else None


def describe(payments):
    texts = (f"{payment.payee}={payment.amount.normalize():f}{payment.currency}" for payment in payments)
    return " ".join(sorted(texts)).replace("KRW", "")


def release_despite(payroll, doubt):
    codes = [Reason.parse(text).code for text in payroll.client.result_of("pay", JUNE).doubts]
    assert (" ".join(codes) or "-") == doubt
    if codes:
        assert (payroll.release(), payroll.send()) == ("NOT_READY", "")
        payroll.kit.dismiss_doubts(KIND, f"pay/{JUNE}")
    assert payroll.release() == "FINISHED"


@pytest.mark.parametrize("row", REDOS, ids=lambda row: " | ".join(row[:2]))
def test_redo(payroll, row):
    first, second, expected, doubt = row
    payroll.seal(first, currency="currency")
    assert payroll.client.sealed_list("pay", JUNE).preview is None
    payroll.release()
    payroll.send(send_by_name, hold=hold_by_name)
    if "returned" in first:
        payroll.notice(f"{KIND}/pay/{JUNE}/returned/KRW", "receipt", "closed")
        payroll.send(hold=lambda *_: "unverified")
    payroll.query("UPDATE leasehold_test_transfer SET verdict = 'restored' WHERE payee = 'restored/KRW'")
    *earlier_redos, last_redo = second.split(" then ")
    for redo in earlier_redos:
        payroll.start_over()
        payroll.seal(redo, currency="currency")
        payroll.release()
        payroll.send(send_by_name, hold=hold_by_name)
    payroll.start_over()
    payroll.seal(last_redo, currency="currency")
    preview = payroll.client.sealed_list("pay", JUNE).preview
    assert "; ".join(f"{name} {describe(listed)}" for name, listed in vars(preview).items() if listed) == expected
    release_despite(payroll, doubt)
    payroll.send()
    assert describe(payroll.bank) == describe(payment for payment in preview.to_send if payment.payee != "filed")
    filed = [payment for payment in preview.to_send if payment.payee == "filed"]
    assert sum(one.amount for one in payroll.bank + filed) == preview.totals.get("KRW", 0)


def seal_with_use(payroll, earnings, period, use):
    """The kit's jobs do not see their tables, so the row's fact takes the place of what the job has stored."""
    payroll.seal(earnings, period=period)
    plan = json.dumps(payroll.record(f"pay/{period}")[1] | {"output_use": use})
    update = "UPDATE leasehold_test_job SET last_position = %s WHERE part = '' AND run = %s"
    payroll.query(update, plan, payroll.stored(f"{KIND}/pay/{period}"))


@pytest.mark.parametrize("row", CARRIED, ids=" | ".join)
def test_carried_amount(payroll, row):
    use, june, july, before, doubt = row
    for period, earnings in ((JUNE, june), (JULY, july)):
        seal_with_use(payroll, earnings, period, use)
        payroll.client.release("send", period, after="pay", to="transfers", approved=lambda _: "paid" in before)
    payroll.send(send_by_name)
    payroll.start_over()
    if "redone" in before:
        mark = "UPDATE leasehold_test_job SET state = 'mixed' WHERE part = '' AND run = %s"
        payroll.query(mark, payroll.stored(f"{KIND}/pay/{JULY}"))
    payroll.seal("ann 120")
    release_despite(payroll, doubt)
    assert payroll.send() == "ann=120"


@pytest.mark.parametrize("row", KEPT_BACK, ids=" | ".join)
def test_paid_amount_that_may_be_carried(payroll, row):
    use, redo, doubt = row
    payroll.seal("ann 70; refused 9")
    if "by-hand" in use:
        payroll.release(approved=lambda _: False)
        payroll.query(
            "INSERT INTO leasehold_test_transfer (run, payee, state, amount, fence, key_number, sends, failures) "
            "VALUES (%s, 'ann', 'confirmed', '70', 0, 0, 0, 0)",
            payroll.stored(f"{KIND}/pay/{JUNE}"),
        )
    else:
        payroll.release()
        payroll.send(send_by_name)
    payroll.start_over()
    seal_with_use(payroll, redo, JUNE, use.split()[0])
    if doubt != "-":
        assert payroll.release() == "NOT_READY"
        payroll.kit.dismiss_doubts(KIND, f"pay/{JUNE}")
    assert payroll.release() == "FINISHED"


def test_payment_whose_amount_a_restore_has_lost__counts_as_released(payroll):
    payroll.seal("lost 70")
    payroll.release()
    payroll.send(send_by_name)
    payroll.query("UPDATE leasehold_test_transfer SET amount = '0'")
    payroll.start_over()
    payroll.seal("cy 70")
    release_despite(payroll, "redo_overpays")


def test_payment_that_is_recorded_after_the_redo__holds_its_release(payroll):
    payroll.seal("refused 70")
    payroll.release()
    payroll.send(send_by_name)
    payroll.start_over()
    payroll.seal("cy 70")
    payroll.query("UPDATE leasehold_test_transfer SET state = 'confirmed', verdict = 'paid_elsewhere'")
    assert (payroll.release(), payroll.send()) == ("NOT_READY", "")
    payroll.kit.dismiss_doubts(KIND, f"pay/{JUNE}")
    assert (payroll.release(), payroll.send()) == ("FINISHED", "cy=70")


@pytest.mark.parametrize("row", MARKS, ids=lambda row: row[0])
def test_paid_marks(payroll, row):
    statement, tables = row
    for amount, expected in ((70, "-"), (80, tables), (90, tables)):
        payroll.seal(f"ann {amount}", output=["payout.period", "statement.period"])
        query = "SELECT last_position FROM leasehold_test_job WHERE part = '' AND run = %s"
        ((plan,),) = payroll.query(query, payroll.stored(f"{KIND}/pay/{JUNE}"))
        assert (re.findall("replaced the rows of (.*?) that", plan) or ["-"]) == [expected]
        assert payroll.release() == "FINISHED"
        assert payroll.send(record=lambda connection, *_: sql.change(connection, statement)) == "ann=70"
        payroll.start_over()


def test_doubt__names_the_largest_payments_on_both_sides(payroll):
    payroll.seal("ann 9 currency=USD; bo 8", currency="currency")
    payroll.release()
    payroll.send()
    payroll.start_over()
    payroll.seal("cy 1; di 3; ed 2", currency="currency")
    (doubt,) = payroll.client.result_of("pay", JUNE).doubts
    assert "send 3 KRW to 'di', 2 KRW to 'ed' and 1 more, " in doubt and ": 9 USD to 'ann', 8 KRW to 'bo'. " in doubt


def test_redo_with_an_amount_that_is_no_number__finishes_but_is_not_released(released):
    released.start_over()
    released.seal("ann many")
    assert "no plain decimal number" in released.release()


def test_undecided_payment__keeps_its_own_amount_after_a_later_release(payroll):
    payroll.seal("lost 70")
    payroll.release()
    payroll.send(send_by_name)
    payroll.start_over()
    payroll.seal("lost 80")
    payroll.release()
    assert payroll.client.sealed_list("pay", JUNE).preview.perhaps_paid[0].amount == 70
