"""Every row of transfers.txt, and what a Sender has committed when it calls the bank."""

import hashlib
import uuid
from decimal import Decimal

import pytest
from payroll import JUNE, KIND

import leasehold
from leasehold._db import sql
from rule_tables import rows

RUN = f"{KIND}/pay/{JUNE}"
REFERENCE = f"{RUN}/ann"
ERRORS = {"refused": leasehold.TransferRefused, "unavailable": leasehold.BankUnavailable, "error": OSError}


def key_of(number):
    return str(uuid.UUID(bytes=hashlib.sha256(f"{number} {REFERENCE}".encode()).digest()[:16], version=4))


def store_record(payroll, record, fence=0):
    amount = "60" if "other" in record else "-5" if "negative" in record else "70"
    payroll.query(
        "INSERT INTO leasehold_test_transfer (run, payee, state, amount, sends, generation, fence, key_number, "
        "failures) VALUES (%s, 'ann', %s, %s, %s, %s, %s, 0, 0)",
        *(payroll.stored(RUN), record.split()[0], amount, 25 * ("spent" in record), int("earlier" not in record)),
        fence,
    )


def record_of(payroll):
    return payroll.query("SELECT state, amount FROM leasehold_test_transfer")


@pytest.mark.parametrize("row", rows("transfers", 7), ids=lambda row: " | ".join(row[:4]))
def test_transfer(payroll, row):
    (record, due, found, answer), calls = row[:4], []

    def find(_):
        calls.append("find")
        if found == "error":
            raise OSError
        return "receipt" if found == "found" else None

    def send(transfer):
        calls.append({key_of(0): "send", key_of(1): "send+"}[transfer.key])
        if answer in ERRORS:
            raise ERRORS[answer]

    def write(connection, *_):
        sql.change(connection, "INSERT INTO statement VALUES ('booked', 1)")
        assert answer != "broken"

    amount = due if due[-1].isdigit() else "70"
    payroll.seal(f"ann {amount}")
    payroll.release()
    if due == "redone":
        payroll.edit_record("state = 'mixed'")
    if due == "unsent":
        payroll.kit.forward("transfers")
        payroll.kit._outboxes._sent.clear()
    if record != "-":
        store_record(payroll, record)
    payroll.send(send, find=None if found == "-" else find, record=write)

    calls += ["write"] * len(payroll.query("SELECT * FROM statement"))
    after = [state + " other" * (Decimal(sent) != Decimal(amount)) for state, sent in record_of(payroll)]
    lease = payroll.kit.lease("transfers", REFERENCE)
    ending = " ".join(filter(None, [lease.state.replace("ready", "later"), lease._code]))
    assert [" ".join(calls) or "-", *(after or "-"), ending] == row[4:]


def test_sender_that_dies_in_the_call__has_committed_that_it_began(payroll):
    def send(transfer):
        payroll.bank.append(transfer)
        payroll.kit.expire("transfers", REFERENCE)

    payroll.seal("ann 70")
    payroll.release()
    assert (payroll.send(send), record_of(payroll)) == ("ann=70", [["begun", "70"]])
    assert (payroll.send(), record_of(payroll)) == ("ann=70", [["undecided", "70"]])


def test_sender_that_loses_its_lease_in_find__does_not_send(payroll):
    payroll.seal("ann 70")
    payroll.release()
    assert payroll.send(find=lambda _: payroll.kit.expire("transfers", REFERENCE)) == ""


def test_sender_with_a_successor__does_not_send(payroll):
    payroll.seal("ann 70")
    payroll.release()
    store_record(payroll, "unsent", fence=2**40)
    assert payroll.send() == ""
