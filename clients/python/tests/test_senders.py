"""What a Sender refuses, and what it tells the coordinator. test_transfers.py has its decisions."""

import http.server
import socket
import socketserver
import threading
import urllib.error
import urllib.request

import pytest
from payroll import JUNE, KIND

import leasehold

REFERENCE = f"{KIND}/pay/{JUNE}/ann"


def stored(payroll, columns):
    return payroll.query(f"SELECT {columns} FROM leasehold_test_transfer")[0]


def reason(payroll):
    return payroll.kit.lease("transfers", REFERENCE).reason


def cancel_payout(*_):
    raise leasehold.TransferCancelled


def drop_newer_columns(payroll):
    for column in ("seal", "sent_at", "account"):
        payroll.query(f"ALTER TABLE leasehold_test_transfer DROP COLUMN {column}")


def test_item_that_no_release_has_enqueued__is_dead(payroll):
    payroll.client.request("transfers", "a/b/c")
    assert (payroll.send(), payroll.kit.state("transfers", "a/b/c")) == ("", "dead")


@pytest.mark.parametrize("answer", ["", False, True])
def test_hold_without_a_reason_or_none__lets_nothing_be_sent(released, answer):
    assert released.send(hold=lambda *_: answer) == ""
    assert "hold returns a reason" in stored(released, "detail")[0]


def test_record_that_has_not_run_yet__does_not_count_as_booked(released):
    def record(*_):
        yield

    assert (released.send(record=record), stored(released, "state")) == ("ann=70", ["confirmed"])


def test_coroutine__is_awaited_for_its_receipt(released):
    async def send(_):
        return "r-1"

    released.send(send)
    assert stored(released, "state, receipt") == ["sent", "r-1"]


def test_text_of_an_error__stays_in_the_applications_database(released):
    def send(_):
        raise OSError("account 110-234")

    released.send(send)
    assert stored(released, "detail, sends, failures") == ["OSError: account 110-234", 1, 1]
    assert reason(released).startswith("send raised OSError at") and "110-234" not in reason(released)


@pytest.mark.parametrize("error", [leasehold.TransferRefused(), leasehold.BankUnavailable(new_key=True)], ids=repr)
def test_find__can_neither_refuse_a_transfer_nor_change_its_key(released, error):
    def find(_):
        raise error

    assert (released.send(find=find), stored(released, "state, key_number, sends")) == ("", ["unsent", 0, 0])


@pytest.mark.parametrize("find", [None, False])
def test_lost_answer__is_not_repeated_without_a_lookup(released, find):
    def lose_answer(transfer):
        released.bank.append(transfer)
        raise TimeoutError

    released.send(lose_answer, find=find)
    assert (released.send(find=find), stored(released, "state")) == ("ann=70", ["undecided"])


def test_record_that_changes_during_the_call__is_not_overwritten(released):
    def send(_):
        released.query("UPDATE leasehold_test_transfer SET state = 'undecided'")
        raise leasehold.TransferRefused

    released.send(send)
    assert stored(released, "state") == ["undecided"] and "another has changed the record" in reason(released)


def test_table_of_an_earlier_release__is_refused_and_nothing_is_sent(released):
    drop_newer_columns(released)
    assert released.send() == "" and reason(released).endswith("run 'leasectl apply' as its owner [record_outdated]")
    for call in (released.release, lambda: released.notice(REFERENCE, "r-1"), lambda: released.notice(None, "r-1")):
        with pytest.raises(leasehold.LeaseError, match="record_outdated"):
            call()


@pytest.mark.parametrize("receipt", [None, " "])
def test_return_without_an_id__is_refused(released, receipt):
    released.send()
    with pytest.raises(ValueError, match="needs the bank's id"):
        released.notice(REFERENCE, receipt)


@pytest.mark.parametrize(
    ("error", "is_unsent"),
    [
        (ConnectionRefusedError(), True),
        (urllib.error.URLError(socket.gaierror()), True),
        (type("ConnectTimeout", (TimeoutError,), {})(), True),
        (TimeoutError(ConnectionRefusedError()), False),
        (OSError("unknown"), False),
    ],
    ids=repr,
)
def test_never_connected(error, is_unsent):
    assert leasehold.never_connected(error) is is_unsent


def test_never_connected__is_false_once_the_bank_has_redirected_the_request():
    class Bank(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            self.send_response(303)
            self.send_header("Location", closed_url)
            self.end_headers()

    def never_connected_to(url):
        with pytest.raises(urllib.error.URLError, match="refused") as failure:
            urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url, timeout=30)
        return leasehold.never_connected(failure.value)

    with socket.socket() as closed, socketserver.TCPServer(("127.0.0.1", 0), Bank) as bank:
        closed.bind(("127.0.0.1", 0))
        closed_url = f"http://127.0.0.1:{closed.getsockname()[1]}"
        threading.Thread(target=bank.handle_request, daemon=True).start()
        assert never_connected_to(closed_url) and not never_connected_to(f"http://127.0.0.1:{bank.server_address[1]}")


def test_delay__doubles_with_each_failure_and_begins_anew_after_a_hold(released):
    def send(_):
        raise leasehold.BankUnavailable

    put_off = released.listen("release")
    released.send(hold=lambda *_: "unverified")
    for _ in range(3):
        released.send(send)
    assert [command["delay_ms"] for command in put_off] == [1000, 2000, 4000]
    assert released.kit.lease("transfers", REFERENCE).payload["held"] is True


def test_coordinator__gets_the_record_of_a_later_payment_without_its_texts(released):
    def refuse(_):
        raise leasehold.TransferRefused("account 110-234")

    released.send(lambda _: "r-1")
    released.notice(REFERENCE, "r-1", "closed")
    released.send()
    assert stored(released, "detail") == ["closed"]
    released.kit.retry("transfers", REFERENCE)
    failures = released.listen("fail")
    released.send(refuse)
    record = {"state": "refused", "amount": "70", "payment": 2, "key_number": 0}
    assert failures[-1]["transfer"] == record | {"fence": int(*stored(released, "fence"))}
    assert reason(released) == "refused, and nothing was paid [transfer_refused]"


def test_notice__may_name_a_later_payment(released):
    for reference, receipt in ((REFERENCE, "r-1"), (f"{REFERENCE}/payment-2", "r-2")):
        released.send()
        released.send()
        released.notice(reference, receipt)
        released.send()
        released.kit.retry("transfers", REFERENCE)
    assert stored(released, "state, payment") == ["returned", 3]


def test_transfer_without_a_positive_amount__says_why_nothing_was_sent(payroll):
    payroll.seal("ann -5; bo 0; cy 1")
    payroll.release()
    payroll.send()
    results = [payroll.kit.lease("transfers", f"{KIND}/pay/{JUNE}/{payee}").result for payee in ("bo", "cy")]
    assert reason(payroll).endswith("[amount_negative]") and results == [{"nothing_due": True}, None]


@pytest.mark.parametrize(
    ("sequel", "amount", "record"),
    [
        ("begun", "60", ["undecided", "60", 3, None]),
        ("begun", None, ["undecided", "0", 3, None]),
        ("confirmed", None, ["undecided", "0", 3, "paid_elsewhere"]),
    ],
)
def test_payment_that_a_restore_has_lost__gets_the_coordinators_amount_and_key(released, sequel, amount, record):
    released.send(lambda _: "r-1")
    released.notice(REFERENCE, "r-1")
    released.query("UPDATE leasehold_test_return SET noticed_by = 'restore', sequel = %s", sequel)
    released.kit.lease("transfers", REFERENCE)._remembered = {"payment": 2, "amount": amount, "key_number": 3}
    assert (released.send(), stored(released, "state, amount, key_number, verdict")) == ("", record)


@pytest.mark.parametrize("function", ["hold", "find", "send", "record"])
def test_lost_lease_in_a_function__is_not_recorded_as_its_failure(released, function):
    def lose(*_):
        raise leasehold.LeaseLost

    released.send(**{function: lose})
    assert released.query("SELECT 1 FROM leasehold_test_transfer WHERE failures > 0") == []
    assert reason(released).startswith("LeaseLost")


def test_repeated_notice__enqueues_nothing(released):
    released.send(lambda _: "r-1")
    released.notice(REFERENCE, "r-1")
    released.send()
    released.notice(REFERENCE, "r-1")
    assert released.kit.state("transfers", REFERENCE) == "dead"


def test_record_that_leasectl_has_written__is_booked_in_the_sealed_currency(payroll):
    booked = []
    payroll.seal("ann 70", currency="currency")
    payroll.release()
    payroll.send(hold=lambda *_: "unverified")
    payroll.query("UPDATE leasehold_test_transfer SET state = 'confirmed', fence = 0, currency = NULL")
    payroll.send(record=lambda _, transfer, __: booked.append((transfer.payee, transfer.currency)))
    assert booked == [("ann", "KRW")]


@pytest.mark.parametrize(("amount", "text"), [("70", "70"), ("0", "some")])
def test_payment_in_another_currency_that_is_uncertain__is_not_called_sent(payroll, amount, text):
    payroll.seal("ann 70", currency="currency")
    payroll.release()
    payroll.send(hold=lambda *_: "unverified")
    payroll.query("UPDATE leasehold_test_transfer SET state = 'begun', fence = 0, currency = NULL, amount = %s", amount)
    payroll.start_over()
    payroll.seal("ann 5 currency=USD", currency="currency")
    payroll.release()
    payroll.send()
    of_dollars = "SELECT detail FROM leasehold_test_transfer WHERE payee = 'ann/USD'"
    assert payroll.query(of_dollars)[0][0].endswith(f": perhaps {text} KRW was sent [currency_moved]")


@pytest.mark.parametrize(("verdict", "state"), [(None, "sent"), ("restored", "refused")])
def test_transfer_that_waits_for_a_file__is_no_payment_in_the_other_currency(payroll, verdict, state):
    payroll.seal("ann 70", currency="currency")
    payroll.release()
    payroll.send()
    payroll.query("UPDATE leasehold_test_transfer SET receipt = '~file', verdict = %s", verdict)
    payroll.start_over()
    payroll.seal("ann 5 currency=USD", currency="currency")
    payroll.release()
    payroll.send()
    assert payroll.query("SELECT state FROM leasehold_test_transfer WHERE payee = 'ann/USD'") == [[state]]


def test_payee_who_was_paid_in_another_currency__is_not_paid_even_after_a_restore(released):
    released.send()
    released.start_over()
    released.seal("ann 5 currency=USD", currency="currency")
    released.release()
    released.send()
    of_dollars = "SELECT state, detail FROM leasehold_test_transfer WHERE payee = 'ann/USD'"
    reason = "not sent, because a redo may have moved paid money into it: 70 was sent [currency_moved]"
    assert released.query(of_dollars) == [["refused", reason]]
    assert released.kit.lease("transfers", f"{REFERENCE}/USD").reason == reason
    released.query("UPDATE leasehold_test_transfer SET state = 'begun' WHERE payee = 'ann/USD'")
    released.kit.retry("transfers", f"{REFERENCE}/USD")
    for _ in range(2):
        assert released.send(find=lambda _: None) == "ann=70"
    assert released.query(of_dollars)[0][0] == "undecided"


def test_retry_during_a_redo__is_enqueued_again_with_its_own_amount(released):
    released.send(hold=cancel_payout)
    released.start_over()
    released.kit.retry("transfers", REFERENCE)
    assert released.send(payee="payee") == ""
    lease = released.kit.lease("transfers", REFERENCE)
    assert (lease.state, lease.payload["amount"], lease.reason) == ("ready", "70", None)


def test_redo_with_another_payee__reaches_no_sender_that_expects_the_first(released):
    released.send()
    released.start_over()
    released.earn("ann 70 note=s1")
    released.settle(seal=leasehold.Seal(payee="note", amount="amount"))
    released.kit.dismiss_doubts(KIND, f"pay/{JUNE}")
    assert (released.release(), released.send(payee="payee")) == ("FINISHED", "ann=70")


@pytest.mark.parametrize(("redo", "amount"), [("ann 80", "80"), ("ann 0", "70")])
def test_notice_after_a_redo__shows_what_is_due_or_else_what_was_paid(released, redo, amount):
    released.send()
    released.start_over()
    released.seal(redo)
    released.release()
    released.kit.cancel("transfers", REFERENCE)
    released.notice(REFERENCE, "r-1")
    assert released.kit.lease("transfers", REFERENCE).payload["amount"] == amount


def test_notice_with_a_known_id__counts_only_if_it_names_a_later_payment(released):
    released.send(lambda _: "r-1")
    released.notice(REFERENCE, "r-1")
    released.send()
    released.kit.retry("transfers", REFERENCE)
    released.send(lambda _: "r-1")
    for reference, state in ((REFERENCE, "finished"), (f"{REFERENCE}/payment-2", "ready")):
        released.notice(reference, "r-1")
        assert released.kit.state("transfers", REFERENCE) == state


def test_notice_with_only_an_unknown_id__is_refused(released):
    with pytest.raises(ValueError, match="or the bank's id 'r-1'"):
        released.notice(None, "r-1")


def test_record_that_fails_after_its_commit__is_not_booked_again(released):
    def record(connection, *_):
        connection.commit()
        raise OSError

    released.send(record=record)
    assert "perhaps in a hook after its commit" in reason(released)
    assert (released.send(record=pytest.fail), released.kit.state("transfers", REFERENCE)) == ("ann=70", "finished")


def test_payee_with_a_slash__reaches_the_bank_whole(payroll):
    payroll.seal("shop/KRW 1; shop/None 2")
    payroll.release()
    assert payroll.send() == "shop/KRW=1 shop/None=2"


def test_payment__is_booked_in_its_own_currency_while_its_period_is_redone(payroll):
    booked = []
    payroll.seal("ann 70", currency="currency")
    payroll.release()
    payroll.send(record=cancel_payout)
    payroll.query("UPDATE leasehold_test_transfer SET fence = 0")
    payroll.start_over()
    payroll.send(record=lambda _, transfer, __: booked.append((transfer.payee, transfer.currency)))
    assert booked == [("ann", "KRW")]


def test_record__that_coincides_with_a_start_over_raises_no_alarm(released, caplog):
    start_over = "UPDATE leasehold_test_job SET state = 'mixed' WHERE part = '' AND run = ?"

    def record(connection, *_):
        connection.execute(start_over, [released.stored(f"{KIND}/pay/{JUNE}")])
        connection.execute("DELETE FROM payout")

    assert (released.send(record=record), caplog.messages) == ("ann=70", [])
    released.start_over()
    released.seal("ann 70")
    assert released.kit.report(KIND, f"pay/{JUNE}") is None


def test_redo_with_another_payee__is_sent_if_nobody_was_paid_before(released):
    released.start_over()
    released.earn("ann 70 note=s1")
    released.settle(seal=leasehold.Seal(payee="note", amount="amount"))
    assert (released.release(), released.send(payee="note")) == ("FINISHED", "s1=70")


def test_hold__is_no_warning_but_a_cancellation_is(released, caplog):
    released.send(hold=lambda *_: "unverified")
    released.send(hold=cancel_payout)
    (warning,) = caplog.messages
    assert "the application has cancelled it" in warning


def test_stopped_transfer__says_that_an_operator_has_stopped_it(released):
    released.kit.lease("transfers", REFERENCE)._remembered = {"stopped": True}
    assert released.send() == "" and "an operator has stopped it" in reason(released)


def test_notice_for_a_lost_answer__gives_the_booking_its_receipt(released):
    receipts = []
    released.send(lambda _: 1 / 0)
    released.notice(REFERENCE, "r-1")
    released.send(record=lambda _, __, receipt: receipts.append(receipt))
    assert receipts == ["r-1"]


def test_item_that_the_outbox_has_not_sent__leaves_the_coordinators_record_alone(released):
    released.kit.lease("transfers", REFERENCE)._remembered = {"payment": 2}
    released.kit._outboxes._sent.clear()
    failures = released.listen("fail")
    assert released.send() == "" and "transfer" not in failures[0]
