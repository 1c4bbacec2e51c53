"""Every row of transfers.txt, and what a Sender has committed when it calls the bank."""

import contextlib
import datetime
import sqlite3

import pytest
from payroll import JUNE, KIND

import leasehold
import transfer_rules
from leasehold._db import sql
from rule_tables import rows

RUN = f"{KIND}/pay/{JUNE}"
REFERENCE = f"{RUN}/ann"
ERRORS = {"refused": leasehold.TransferRefused, "unavailable": leasehold.BankUnavailable, "error": OSError}
ERRORS["closed"] = leasehold.BankUnavailable("outside business hours", new_key=True)
HOLD_ERRORS = {"cancelled": leasehold.TransferCancelled, "unsure": OSError}
RELEASES = {}
"""For each amount that ann was released with: a copy of the database, the prefix of its runs, and the payload."""


def release_or_restore(payroll, amount):
    """A release takes several times as long as a transfer, so the table's rows share one for each amount."""
    with contextlib.closing(payroll.connect()) as connection:
        if amount in RELEASES:
            copy, payroll.kit._backend.job_prefix, payload = RELEASES[amount]
            copy.backup(connection)
            payroll.kit.item()  # The stored records have the first fence, and the Sender must get a later one.
            leasehold.Outbox("transfers").enqueue(connection, REFERENCE, payload)
            connection.commit()
        else:
            payroll.seal(f"ann {amount}")
            payroll.release()
            connection.backup(copy := sqlite3.connect(":memory:"))
            RELEASES[amount] = copy, payroll.stored(""), dict(payroll.kit.lease("transfers", REFERENCE).payload)


def store_record(payroll, record, fence=1):
    transfer_rules.store_record(payroll.query, "leasehold_test_", payroll.stored(RUN), "ann", record, fence)


def record_of(payroll):
    return payroll.query("SELECT state, amount FROM leasehold_test_transfer")


def options_of(found, answer, calls):
    def find(_):
        calls.append("find")
        if found == "error":
            raise OSError
        return {"found": "r-found", "returned": "r-returned"}.get(found)

    def send(transfer):
        calls.append(transfer_rules.sends_of(REFERENCE)[transfer.key])
        if answer in ERRORS:
            raise ERRORS[answer]

    def hold(*_):
        if answer in HOLD_ERRORS:
            raise HOLD_ERRORS[answer]
        return "unverified" if answer == "held" else None

    def writing(what):
        def write(connection, *_):
            sql.change(connection, "INSERT INTO statement VALUES (%s, 1)", what)
            assert answer != "broken"

        return write

    lookup = {"keys": {"keys_last": transfer_rules.KEYS_LAST_S}, "-": {}}.get(found, {"find": find})
    return {"send": send, "hold": hold, "record": writing("write"), "returned": writing("return")} | lookup


@pytest.mark.parametrize("row", rows("transfers", 7), ids=lambda row: " | ".join(row[:4]))
def test_transfer(payroll, row):
    (record, due, found, answer), calls = row[:4], []
    amount = due if due[-1].isdigit() else "70"
    release_or_restore(payroll, amount)
    if due == "redone":
        payroll.edit_record("state = 'mixed'")
    payroll.kit.forward("transfers")
    lease = payroll.kit._coordinator.records["transfers", REFERENCE]
    lease._remembered = transfer_rules.remembered_of(record)
    if due == "unsent":
        payroll.kit._outboxes._sent.clear()
    if not record.startswith("-"):
        store_record(payroll, record)
    payroll.send(**options_of(found, answer, calls))

    calls += [what for (what,) in payroll.query("SELECT period FROM statement ORDER BY 1 DESC")]
    stored = payroll.query("SELECT state, amount, payment, key_number FROM leasehold_test_transfer")
    after = transfer_rules.describe(stored, amount, answer)
    ending = " ".join(filter(None, [lease.state.replace("ready", "later"), lease._code]))
    if ending == "finished" and after.startswith("sent other"):
        ending += " differs" * len(
            payroll.query("SELECT 1 FROM leasehold_test_job WHERE run LIKE %s", "%~differences%")
        )
    assert [" ".join(calls) or "-", after, ending] == row[4:]


def test_sender_that_dies_in_the_call__has_committed_that_it_began(payroll):
    def send(transfer):
        payroll.bank.append(transfer)
        payroll.kit.expire("transfers", REFERENCE)

    payroll.seal("ann 70")
    payroll.release()
    assert (payroll.send(send), record_of(payroll)) == ("ann=70", [["begun", "70"]])
    assert (payroll.send(), record_of(payroll)) == ("ann=70", [["undecided", "70"]])


def test_payment_that_both_copies_have_lost__is_found_although_the_payee_is_held(payroll):
    payroll.seal("ann 70")
    payroll.release()
    note = """'{"sendable_since": 1780000000}'"""
    payroll.query(f"UPDATE leasehold_test_job SET last_position = {note} WHERE instr(run, '~released')")
    assert payroll.send(find=lambda _: "r-1", hold=lambda *_: "unverified") == ""
    assert record_of(payroll) == [["sent", "70"]]


def test_payment_by_hand_during_a_redo__is_booked_with_its_payee_and_currency(payroll):
    booked = []
    payroll.seal("ann 70", currency="currency")
    payroll.release()
    payroll.start_over()
    transfer_rules.store_record(payroll.query, "leasehold_test_", payroll.stored(RUN), "ann/KRW", "confirmed", fence=0)
    payroll.send(record=lambda _, transfer, __: booked.append((transfer.payee, transfer.currency)))
    assert booked == [("ann", "KRW")]


def test_sender_that_loses_its_lease_in_find__does_not_send(payroll):
    payroll.seal("ann 70")
    payroll.release()
    assert payroll.send(find=lambda _: payroll.kit.expire("transfers", REFERENCE)) == ""


def test_sender_whose_record_is_lost_in_the_call__reports_that_it_began(payroll):
    def send(_):
        payroll.query("DELETE FROM leasehold_test_transfer")

    def handle(item):
        items.append(item)
        return leasehold.Sender(send, database=payroll.connect)(item)

    items = []
    payroll.seal("ann 70")
    payroll.release()
    payroll.kit.work("transfers", handle)
    verb, ending = items[0]._verdict
    assert (verb, ending["transfer"]["state"], ending["transfer"]["fence"]) == ("release", "begun", items[0].fence)


def test_sender_whose_connection_is_lost_in_the_call__uses_no_attempt(payroll):
    def connect():
        connections.append(payroll.connect())
        return connections[-1]

    connections = []
    payroll.seal("ann 70")
    payroll.release()
    sender = leasehold.Sender(lambda _: connections[-1].close(), database=connect)
    assert payroll.kit.work("transfers", sender) == {"released": 1}


def test_sender_with_a_successor__does_not_send(payroll):
    payroll.seal("ann 70")
    payroll.release()
    store_record(payroll, "unsent", fence=2**40)
    assert payroll.send() == ""


def test_lost_answer__is_repeated_under_its_key_if_the_bank_remembers_keys(payroll):
    def send(transfer):
        payroll.bank.append(transfer)
        if len(payroll.bank) == 1:
            raise TimeoutError

    payroll.seal("ann 70")
    payroll.release()
    for _ in range(3):
        payroll.send(send, keys_last=3600)
    assert (payroll.bank, record_of(payroll)) == ([payroll.bank[0]] * 2, [["sent", "70"]])


def test_held_payee__is_paid_once_the_hold_is_cleared(payroll):
    payroll.seal("ann 70; bo 5")
    payroll.release()
    for _ in range(3):
        assert payroll.send(hold=lambda _, one: "unverified" if one.payee == "ann" else None) == "bo=5"
    assert payroll.send() == "ann=70 bo=5"


def test_worker_that_dies_before_it_lists_a_return__does_not_count_as_an_operator(payroll):
    payroll.seal("ann 70")
    payroll.release()
    store_record(payroll, "returned second")
    payroll.kit.forward("transfers")
    payroll.kit.work("transfers", lambda _: payroll.kit.expire("transfers", REFERENCE))
    assert (payroll.send(), record_of(payroll)) == ("", [["returned", "70"]])


def test_notice_that_is_repeated__does_not_reopen_the_second_payment(payroll):
    def send(transfer):
        payroll.bank.append(transfer)
        return f"r-{len(payroll.bank)}"

    def attempt():
        payroll.send(send, returned=lambda _, one, reason: booked.append((one.reference, reason)))
        return payroll.kit.state("transfers", REFERENCE)

    booked = []
    payroll.seal("ann 70")
    payroll.release()
    attempt()
    payroll.notice(REFERENCE, "r-1", "closed")
    assert attempt() == "dead"
    payroll.kit.retry("transfers", REFERENCE)
    attempt()
    for receipt in ("r-1", "its-payout"):
        payroll.notice(REFERENCE, receipt)
        assert attempt() == "finished"
    assert [one.reference for one in payroll.bank] == [REFERENCE, f"{REFERENCE}/payment-2"]
    payroll.notice(REFERENCE, "r-2")  # whose reference the application has made from the period and the payee
    assert (attempt(), booked) == ("dead", [(REFERENCE, "closed"), (f"{REFERENCE}/payment-2", "")])


@pytest.mark.parametrize("reference", [None, "3f2a9c"])
def test_notice_without_the_whole_reference__finds_the_one_payment_with_its_id(payroll, reference):
    payroll.seal("ann 70; bo 1; cy 1")
    payroll.release()
    payroll.send(lambda one: f"r-{one.amount}")
    with pytest.raises(ValueError, match="several payments"):
        payroll.notice(reference, "r-1")
    for _ in range(2):
        payroll.notice(reference, "r-70")
        payroll.send()
        assert sorted(record_of(payroll)) == [["returned", "70"], ["sent", "1"], ["sent", "1"]]


def test_find__is_told_when_the_lost_request_may_have_left(payroll):
    times = []
    payroll.seal("ann 70")
    payroll.release()
    store_record(payroll, "begun old")
    payroll.send(find=lambda one: times.append(one.earliest_send))
    assert (datetime.datetime.now(datetime.UTC) - times[0]) // datetime.timedelta(hours=1) == 12


def test_notice_with_another_id__lets_no_retry_pay(payroll):
    payroll.seal("ann 70"), payroll.release(), payroll.send(lambda _: "r-1")
    payroll.notice(REFERENCE, "wrong", "closed"), payroll.send()
    payroll.notice(REFERENCE, "r-1")  # which is about the first payment too
    payroll.kit.retry("transfers", REFERENCE)
    assert (payroll.send(), record_of(payroll)) == ("", [["disputed", "70"]])
    ((detail,),) = payroll.query("SELECT detail FROM leasehold_test_transfer")
    assert "the id wrong, and the payment had r-1" in detail and detail.endswith("closed")


@pytest.mark.parametrize("reference", ["po_1", f"{RUN}/nobody", f"{RUN}/bo"])
def test_notice_for_a_payment_that_was_never_begun__is_refused(payroll, reference):
    payroll.seal("ann 70; bo 1")
    payroll.release()
    with pytest.raises(ValueError, match="no transfer in this database has the reference"):
        payroll.notice(reference, "r-1")


def test_period_that_was_sealed_with_another_payee__reaches_no_function(payroll):
    payroll.seal("ann 70")
    payroll.release()
    assert payroll.send(payee="note") == ""
    assert "with the payee payee, and the Sender expects note" in payroll.kit.lease("transfers", REFERENCE).reason
    payroll.kit.retry("transfers", REFERENCE)
    assert payroll.send(payee='"payout"."Payee"') == "ann=70"


def test_sender_without_a_payee__refuses_a_job_that_has_changed_its_column(payroll):
    payroll.seal("ann 70 note=s1")
    payroll.release()
    assert payroll.send() == "ann=70"
    payroll.settle(period="2026-07", seal=leasehold.Seal(payee="note", amount="amount"))
    payroll.client.release("send", "2026-07", after="pay", to="transfers", approved=lambda _: True)
    july = "settlement/pay/2026-07/s1"
    assert payroll.send() == "ann=70"
    assert "has released both payee and note as its payee" in payroll.kit.lease("transfers", july).reason
    payroll.kit.retry("transfers", july)
    assert payroll.send(payee="note") == "ann=70 s1=70"


def test_redo_with_another_payee__does_not_pay_everybody_again(payroll):
    payroll.seal("ann 70 note=s1")
    payroll.release()
    payroll.send()
    payroll.start_over()
    payroll.settle(seal=leasehold.Seal(payee="note", amount="amount"))
    payroll.kit.dismiss_doubts(KIND, f"pay/{JUNE}")
    assert (payroll.release(), payroll.send(payee="note")) == ("FINISHED", "ann=70")


class Payout:
    def __init__(self, **members):
        vars(self).update(members)


@pytest.mark.parametrize(
    ("answer", "receipt"),
    [
        (Payout(id="po_1", status="pending"), "po_1"),
        ({"id": 17}, "17"),
        (Payout(id="po_1", status="failed"), None),
        ({"id": "req_1", "error": {"code": 500}}, None),
        (Payout(status_code=500), None),
        (False, None),
    ],
)
def test_object_of_an_sdk__is_a_receipt_only_if_it_has_an_id_and_no_failure(payroll, answer, receipt):
    payroll.seal("ann 70")
    payroll.release()
    payroll.send(lambda _: answer)
    ((state, stored, detail),) = payroll.query("SELECT state, receipt, detail FROM leasehold_test_transfer")
    assert (state, stored) == ("sent" if receipt else "begun", receipt)
    assert receipt or detail.endswith("[receipt_unusable]")
