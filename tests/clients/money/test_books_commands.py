"""`leasectl books`, and the decisions that an operator records before a release, from the job to the bank."""

import datetime
import json
import re
from pathlib import Path

import pytest

from leasectl import NO, TEMPORARY, USAGE, YES
from payers import KIND, leasehold, payer_of
from rule_tables import rows as rules
from sealed_months import WHO, sealed
from waiting import eventually

ACCOUNTS = "SELECT name AS payee, iban AS account FROM seller"
ODD = "이영희 %s'$1{mark}"


@pytest.fixture(scope="module")
def payer(app, bank, place):
    """The commands are the same for both clients, whose rows rules/books.txt and accounts.txt compare."""
    with payer_of("driver", app.shop, bank, place, Path(place.folder)) as payer:
        yield payer


def books(month, command, *words, name=None):
    return month.ctl("books", command, name or month.run, *words, "-o", "json")


def payments(month, *columns):
    rows = books(month, "payments").check(YES).json
    return [tuple(row.get(name) for name in ("payee", "state", "amount", *columns)) for row in rows]


def transfer(month, payee):
    return f"{month.kind}/{month.run}/{payee}"


def correct_month(month, payee, amount, key):
    options = ["--payee", payee, "--amount", amount, "--key", key, "--corrects", month.period]
    books(month, "correct", *options, *WHO, name=f"{KIND}/{month.job}").check(YES)


def with_accounts(month, rows):
    for number, payee in enumerate(rows):
        month.app.query("INSERT INTO seller VALUES (%s, %s)", payee, f"110-234-500{number}")
    return sealed(month, rows, account=ACCOUNTS)


def approve(month, approver):
    transactions = leasehold._job.transactions.Transactions(month.payer.database)
    with transactions.begin() as opened:
        leasehold.Books(month.job).record_approval(opened.connection, month.period, month.result()["seal"], approver)
    transactions.close()


def pay(month, lookup="no", **counts):
    assert month.release() == "finished"
    month.payer.work(month.kind, lookup)
    month.await_counts(**counts)


@pytest.mark.default_for("postgresql")
def test_payments__outlast_a_redo_and_its_differences_are_booked_once(month):
    first = with_accounts(month, {"ann": 70, "gone": 5, ODD: "80.50"})
    approve(month, "first approver")
    pay(month, sent=3)
    paid = payments(month, "seal", "approver", "method", "account")
    assert sorted(paid) == [
        ("ann", "paid", "70", first, "first approver", "bank", "5000"),
        ("gone", "paid", "5", first, "first approver", "bank", "5001"),
        (ODD, "paid", "80.50", first, "first approver", "bank", "5002"),
    ]

    month.redo({"ann": 70, ODD: "90.25"}, account=ACCOUNTS)
    assert "is not released" in books(month, "differences").check(NO).err
    approve(month, "second approver")
    assert month.release() == "finished"
    month.await_counts(sent=2)
    assert payments(month, "seal", "approver", "method", "account") == paid
    assert {row["payee"]: list(row.values())[1:] for row in books(month, "differences").json} == {
        "gone": ["0", "5", "0", "-5"],
        ODD: ["90.25", "80.50", "0", "9.75"],
    }
    assert "gone\t0\t5\t0\t-5" in month.ctl("books", "differences", month.run, "-o", "tsv").lines
    correct_month(month, "gone", "-5", "by hand")
    assert "1 of these payees, such as 'gone'" in books(month, "differences", "--book", *WHO).check(NO).err
    correct_month(month, "gone", "5", "undone")
    for _ in range(2):
        if report := month.reported().get("differences"):
            month.follow(report, "--book")
    assert (month.differences(), month.reported()) == ({}, {})

    june, month.period = month.run, "2026-07"
    sealed(month, {"ann": 1, ODD: "1.00"}, account=ACCOUNTS)
    assert month.release() == "finished"
    month.await_counts(sent=2)
    statements = {
        row["payee"]: (row["corrections"], row["paid"], row["carried"]) for row in books(month, "statement").json
    }
    assert statements == {"ann": ("0", "1", "0"), "gone": ("-5", "0", "-5"), ODD: ("9.75", "10.75", "0")}
    history = books(month, "payments", "--payee", ODD, name=f"{KIND}/{month.release_job}").json
    assert [(row["reference"], row["amount"]) for row in history] == [
        (f"{june}/{ODD}", "80.50"),
        (f"{month.run}/{ODD}", "10.75"),
    ]


def test_statements__add_up_to_the_payments_after_a_redo(month):
    job, month.period = f"{KIND}/{month.job}", "2026-05"
    sealed(month, {"ann": 1})
    assert month.release() == "finished"
    books(month, "correct", "--payee", "ann", "--amount", "2", "--key", "bonus", *WHO, name=job).check(YES)
    month.period = "2026-06"
    sealed(month, {"ann": 70, "gone": 5, "same": 3})
    pay(month, sent=3)
    month.redo({"ann": "59.50", "same": 3})
    assert [list(row.values())[1:] for row in books(month, "statement").json] == [
        ["ann", "0", "12.5", "59.50", "72", "0"],
        ["gone", "0", "5", "0", "5", "0"],
        ["same", "0", "0", "3", "3", "0"],
    ]
    assert [row["paid"] for row in books(month, "statement", "--payee", "gone", name=job).json] == ["5"]


def test_view__has_a_returned_payment_and_the_next(month):
    sealed(month, {"ann": 70})
    pay(month, sent=1)
    month.ctl("transfer", "resolve", transfer(month, "ann"), "--returned", *WHO).check(YES)
    month.await_counts(returned=1)
    assert payments(month, "method") == [("ann", "returned", "70", "bank")]
    month.ctl("retry", transfer(month, "ann"), *WHO).check(YES)
    month.await_counts(sent=1)
    month.app.query(month.ctl("books", "payments", "--view").check(YES).out)
    rows = month.app.query(
        "SELECT reference, state, amount FROM leasehold_payment WHERE run = %s ORDER BY 1", month.run
    )
    month.app.query("DROP VIEW leasehold_payment")
    assert rows == [(f"{month.run}/ann", "returned", 70), (f"{month.run}/ann/payment-2", "paid", 70)]


def test_dismissed_differences__are_not_booked_unasked(month):
    sealed(month, {"ann": 70})
    pay(month, sent=1)
    month.redo({"ann": 80})
    month.follow(month.reported()["differences"], "dismiss")
    assert month.reported() == {}
    assert "pays them twice" in books(month, "differences", "--book", *WHO).check(NO).err
    books(month, "differences", "--book", "--again", *WHO).check(YES)
    assert (month.differences(), month.reported()) == ({}, {})


def test_correction_that_is_not_the_difference__does_not_stop_the_booking(month):
    """The redo includes Ann's correction, and Bo's goes the other way. Only Cy's may be the same money."""
    sealed(month, {"ann": 70, "bo": 70, "cy": 70})
    pay(month, sent=3)
    correct_month(month, "ann", "4", "late sale")
    month.redo({"ann": 80, "bo": 80, "cy": 70})
    correct_month(month, "bo", "-3", "refund")
    assert month.release() == "finished"
    books(month, "differences", "--book", *WHO).check(YES)

    month.redo({"ann": 80, "bo": 77, "cy": 80})
    correct_month(month, "cy", "2", "late sale")
    assert month.release() == "finished"
    assert "such as 'cy'" in books(month, "differences", "--book", *WHO).check(NO).err
    books(month, "differences", "--book", "--again", *WHO).check(YES)
    assert month.differences() == {}


def test_correction__is_booked_once_and_a_debt_is_carried(month):
    def correct(payee, amount, *more, key="two\nlines'"):
        options = ["--payee", payee, "--amount", amount, "--key", key, "--actor", "ann", "--reason", "a fee"]
        return books(month, "correct", *options, *more, name=f"{KIND}/{month.job}")

    with_accounts(month, {"ann": 70, "bo": 70})
    pay(month, sent=2)
    correct("ann", "-100.00").check(YES)
    assert "booked already" in correct("ann", "-100").check(YES).err
    assert "correction of -100 with that key" in correct("ann", "-10").check(NO).err
    assert "no payee 'Ann'" in correct("Ann", "1").check(NO).err
    assert "has not finished" in correct("bo", "1", "--corrects", "2026-07").check(NO).err
    correct("bo", "1,000").check(USAGE)
    books(month, "correct", "--payee", "ann", name=f"{KIND}/typo").check(NO)
    (entry,) = books(month, "entries", "--open", name=f"{KIND}/{month.job}").json
    assert (entry["amount"], entry["author"], entry["key"]) == ("-100", "ann", "two\nlines'")

    month.period = "2026-07"
    sealed(month, {"ann": 70, "bo": 70}, account=ACCOUNTS)
    assert month.release() == "finished"
    month.await_counts(sent=1)
    assert month.received() == {"bo": [70]}
    assert books(month, "statement", "--payee", "ann").json[0]["carried"] == "-30"


def correct_in(month, payee, amount):
    options = ["--payee", payee, "--amount", amount, "--key", amount]
    return books(month, "correct", *options, *WHO, name=f"{KIND}/{month.job}")


def test_correction__has_the_decimals_of_its_currency(month):
    sealed(month, {"ann": 70}, currency="status")
    month.release(seal="another")
    for _, codes, amounts in (row for row in rules("seals", 3) if row[0] == "unit"):
        payable, *fractions = amounts.split()
        for code in codes.split():
            correct_in(month, f"ann/{code}", payable).check(YES)
            for fraction in fractions:
                assert f"{code} has" in correct_in(month, f"ann/{code}", fraction).check(USAGE).err
    for _, codes in (row for row in rules("seals", 2) if row[0] in ("code", "word")):
        for code in codes.split():
            correct_in(month, f"ann/{code}", "-1.0005").check(USAGE)


@pytest.mark.default_for("postgresql")
def test_fraction_that_no_bank_can_pay__is_not_recorded(month):
    def by_hand(amount):
        return month.ctl(
            "transfer", "resolve", transfer(month, "ann/KRW"), "--paid-elsewhere", "--amount", amount, *WHO
        )

    sealed(month, {"ann": 70}, currency="status")
    month.release(seal="another")
    assert "KRW has 0 decimals" in correct_in(month, "ann/KRW", "0.5").check(USAGE).err
    assert "KRW has 0 decimals" in by_hand("69.5").check(USAGE).err
    assert (books(month, "entries", "--open").json, payments(month)) == ([], [])
    by_hand("69.00").check(YES)


def test_correction__needs_a_payee_that_fits_a_numeric_id(month):
    sealed(month, {"1": 70}, account="SELECT id AS payee, payee AS account FROM earning")
    month.release(seal="another")
    for payee in ("ann", "1x", "9" * 20):
        assert f"no payee '{payee}'" in correct_in(month, payee, "5").check(NO).err
    correct_in(month, "1", "5").check(YES)


@pytest.mark.default_for("postgresql")
def test_changed_account__waits_for_its_own_verdict(month):
    with_accounts(month, {"ann": 1, "bo": 2, "cy": 3})
    approve(month, "ann")
    month.app.query("UPDATE seller SET iban = 'stranger' WHERE name <> 'cy'")
    pay(month, sent=1, refused=2)
    month.ctl("retry", "--kind", month.kind, *WHO).check(YES)
    month.await_counts(sent=1, refused=2)
    (problem,) = month.problems("transfer_refused", "/ann")
    assert (problem["code"], month.received()) == ("account_changed", {"cy": [3]})
    month.follow(problem, "--new-account")
    month.app.query("UPDATE seller SET iban = '110-234-5001' WHERE name = 'bo'")
    month.follow(month.problems("transfer_refused", "/bo")[0], "retry")
    month.await_counts(sent=3)
    assert [row[-1] for row in payments(month, "account")] == ["nger", "5001", "5002"]
    month.ctl("transfer", "resolve", transfer(month, "cy"), "--new-account", *WHO).check(NO)


@pytest.mark.default_for("postgresql")
def test_payment_by_hand_and_stop__count_before_the_release(month):
    def by_hand(name, *amount):
        return month.ctl("transfer", "resolve", name, "--paid-elsewhere", *amount, *WHO)

    with_accounts(month, {"hand": 70, "part": 70, "fraud": 70, "ok": 70})
    month.release(seal="another")
    month.payer.work(month.kind, "no")
    by_hand(transfer(month, "hand")).check(USAGE)
    assert "no payee 'hnad'" in by_hand(transfer(month, "hnad"), "--amount", "70").check(NO).err
    assert "no period 2026-6" in by_hand(transfer(month, "hand").replace("-06/", "-6/"), "--amount", "70").check(NO).err
    by_hand(transfer(month, "hand"), "--amount", "70").check(YES)
    by_hand(transfer(month, "hand"), "--amount", "70").check(NO)
    by_hand(transfer(month, "part"), "--amount", "50").check(YES)
    month.ctl("cancel", transfer(month, "fraud"), *WHO).check(YES)
    month.ctl("cancel", transfer(month, "hand"), *WHO).check(NO)
    eventually(lambda: not month.app.keys(f"kind = '{month.kind}'"), 60, "a worker has seen all three")

    assert month.release() == "finished"
    month.await_counts(sent=3, dropped=1)
    assert payments(month, "method") == [
        ("hand", "paid", "70", "hand"),
        ("ok", "paid", "70", "bank"),
        ("part", "paid", "50", "hand"),
    ]
    assert (month.received(), month.differences(), list(month.reported())) == (
        {"ok": [70]},
        {"part": "20"},
        ["differences"],
    )
    month.ctl("retry", transfer(month, "fraud"), *WHO).check(YES)
    month.await_counts(sent=4)


@pytest.fixture
def end_gap_at(month):
    """Notes that both copies have lost what was sent until that time."""

    def write_note(time):
        month.app.query("DELETE FROM leasehold_job WHERE run = '~lost'")
        month.app.query(
            "INSERT INTO leasehold_job (run, part, fence, commits, state, last_position)"
            " VALUES ('~lost', 'lost', 0, 0, 'done', %s)",
            json.dumps({"since": 1, "until": time}),
        )

    yield write_note
    month.app.query("DELETE FROM leasehold_job WHERE run = '~lost'")


@pytest.mark.default_for("postgresql")
def test_verdict__needs_the_amount_if_both_copies_may_have_lost_a_redo(month, end_gap_at):
    def confirm(payee, *more):
        return month.ctl("transfer", "resolve", transfer(month, payee), "--sent", *more, *WHO)

    month.bank.fate, month.bank.forgets = lambda _: "unanswered", True
    sealed(month, {"ann": 7, "bo": 7, "cy": 7})
    pay(month, undecided=3)
    month.app.query("UPDATE leasehold_transfer SET amount = '6' WHERE run = %s AND payee <> 'cy'", month.run)
    confirm("ann").check(YES)

    end_gap_at("2999-01-01T00:00:00Z")
    assert "--amount" in confirm("bo").check(NO).err
    confirm("bo", "--amount", 7).check(YES)
    confirm("cy").check(YES)
    assert payments(month) == [("ann", "paid", "6"), ("bo", "paid", "7"), ("cy", "paid", "7")]


@pytest.mark.default_for("postgresql")
def test_payment_by_hand__needs_the_statement_if_both_copies_may_have_lost_a_payment(month, end_gap_at):
    def by_hand(payee, *more):
        return month.ctl("transfer", "resolve", transfer(month, payee), "--paid-elsewhere", "--amount", 7, *more, *WHO)

    sealed(month, {"ann": 7, "bo": 7, "cy": 7})
    assert month.release() == "finished"
    end_gap_at("2026-06-15T00:00:00Z")
    by_hand("ann").check(YES)

    end_gap_at("2999-01-01T00:00:00Z")
    month.ctl("cancel", transfer(month, "cy"), *WHO).check(YES)
    for payee in ("bo", "cy"):
        assert "may have been paid after the backup" in by_hand(payee).check(NO).err
    assert payments(month) == [("ann", "paid", "7")]
    by_hand("bo", "--checked").check(YES)


def test_payment_by_hand_and_stop__count_for_a_payee_whom_a_redo_adds(month):
    def by_hand():
        return month.ctl("transfer", "resolve", transfer(month, "hand"), "--paid-elsewhere", "--amount", "7", *WHO)

    sealed(month, {"ann": 70})
    pay(month, sent=1)
    assert "no release in this database" in by_hand().check(NO).err
    month.redo({"ann": 70, "hand": 7, "fraud": 8, "ok": 9})
    by_hand().check(YES)
    month.ctl("cancel", transfer(month, "fraud"), *WHO).check(YES)
    assert month.release() == "finished"
    month.await_counts(sent=3, dropped=1)
    assert (month.received(), month.differences()) == ({"ann": [70], "ok": [9]}, {})


def test_stop_before_the_release__takes_back_a_retry_that_no_worker_has_seen(month):
    sealed(month, {"fraud": 1, "ok": 2})
    month.release(seal="another")
    month.ctl("cancel", transfer(month, "fraud"), *WHO).check(YES)
    month.payer.work(month.kind, "no")
    eventually(lambda: not month.app.keys(f"kind = '{month.kind}'"), 60, "a worker has seen the stop")
    month.payer.stop()
    month.ctl("retry", transfer(month, "fraud"), *WHO).check(YES)
    month.ctl("cancel", transfer(month, "fraud"), *WHO).check(YES)
    assert month.release() == "finished"
    month.payer.work(month.kind, "no")
    month.await_counts(sent=1, dropped=1)
    eventually(lambda: not month.app.keys(f"kind = '{month.kind}'"), 60, "a worker has seen both")
    assert month.received() == {"ok": [2]}


def test_payment_by_hand__counts_for_a_period_that_has_not_begun(month):
    sealed(month, {"ann": 70})
    pay(month, sent=1)
    month.period = "2026-07"
    month.ctl("transfer", "resolve", transfer(month, "ann"), "--paid-elsewhere", "--amount", "80", *WHO).check(YES)
    eventually(lambda: len(month.app.query("SELECT 1 FROM booked")) == 2, 60, "the application has booked it")
    sealed(month, {"ann": 80, "bo": 1})
    assert month.release() == "finished"
    month.await_counts(sent=2)
    assert (month.received(), month.reported()) == ({"bo": [1]}, {})


def test_payment_by_hand__needs_no_cancel_and_a_stop_needs_no_item(month):
    sealed(month, {"hand": 1, "fraud": 2, "ok": 3})
    month.ctl("pause", month.kind, *WHO).check(YES)
    assert month.release() == "finished"
    month.ctl("transfer", "resolve", transfer(month, "hand"), "--paid-elsewhere", *WHO).check(YES)
    month.ctl("cancel", transfer(month, "fraud"), *WHO).check(YES)
    month.ctl("resume", month.kind, *WHO).check(YES)
    month.payer.work(month.kind, "no")
    month.await_counts(sent=2, dropped=1)
    assert month.received() == {"ok": [3]}


def test_payment_by_hand__succeeds_while_the_item_is_open(month):
    sealed(month, {"ann": 1})
    assert month.release() == "finished"
    eventually(lambda: month.place.database.query("SELECT 1 FROM lease.transfers WHERE kind = %s", [month.kind]))
    month.ctl("transfer", "resolve", transfer(month, "ann"), "--paid-elsewhere", *WHO).check(YES)
    copy = "SELECT state, is_paid_elsewhere FROM lease.transfer_payment WHERE kind = %s"
    assert month.place.database.query(copy, [month.kind]) == [("confirmed", True)]
    month.payer.work(month.kind, "no")
    month.await_counts(sent=1)
    assert month.received() == {}


@pytest.mark.default_for("postgresql")
def test_batch_file__needs_the_approval_and_lists_each_payee_once(month):
    def lines(done):
        return [(row["payee"], row["amount"], row["account"]) for row in json.loads(done.check(YES).out)]

    with_accounts(month, {"ann": 1, "bo": 2, "cy.held": 3, "di": 4})
    month.release(seal="another")
    assert "is not released" in books(month, "export").check(NO).err
    assert month.release() == "finished"
    assert "4 transfers still wait" in books(month, "export").check(NO).err
    month.payer.work(month.kind, "file")
    month.await_counts(sent=3, held=1)
    assert {state for _, state, _ in payments(month)} == {"unexported"}
    (listed,) = month.ctl("transfer", "ls", transfer(month, "ann"), "-o", "json").json
    assert "not paid until" in listed["detail"] and "receipt" not in listed
    month.app.query("UPDATE seller SET iban = 'stranger' WHERE name = 'di'")
    month.ctl("books", "export", month.run).check(USAGE)

    first = books(month, "export")
    assert lines(first) == [("ann", "1", "110-234-5000"), ("bo", "2", "110-234-5001")]
    assert "1 further payees" in first.err and "approval: di." in first.err
    books(month, "export").check(NO)
    name = payments(month, "receipt")[0][-1]
    assert name in first.err and lines(books(month, "export", "--file", name)) == lines(first)

    month.redo({"ann": 10, "bo": 2, "cy.held": 3, "di": 40}, account=ACCOUNTS)
    assert month.release() == "finished"
    assert lines(books(month, "export", "--new-account", "di", *WHO)) == [("di", "40", "stranger")]
    assert payments(month, "method") == [
        ("ann", "paid", "1", "file"),
        ("bo", "paid", "2", "file"),
        ("di", "paid", "40", "file"),
    ]
    assert (month.differences(), month.received()) == ({"ann": "9"}, {})


@pytest.mark.default_for("postgresql")
def test_batch_file__waits_for_an_answer_after_a_reconciliation(month):
    """test_lost_exports.py has the same with real restores."""

    def await_workers():
        eventually(lambda: not month.app.keys(f"kind = '{month.kind}'"), 60)

    def copied_amounts():
        copies = "SELECT amount FROM lease.transfer_payment WHERE kind = %s ORDER BY lease"
        return [amount for (amount,) in month.place.database.query(copies, [month.kind])]

    sealed(month, {"ann": 1, "bo": 2, "cy": 3, "di": 4})
    pay(month, "file", sent=4)
    month.redo({"ann": 1, "bo": 20, "cy": 30})
    assert month.release() == "finished"
    assert payments(month) == [("ann", "unexported", "1"), ("bo", "unexported", "20"), ("cy", "unexported", "30")]
    await_workers()
    assert "may have been exported" in month.ctl("outbox", "restored", month.kind, *WHO).check(YES).err
    month.ctl("resume", month.kind, *WHO).check(YES)

    question = f"may have listed 4 transfers of {month.run}"
    assert question in books(month, "export").check(NO).err
    assert question in month.ctl("recover", "--plan").check(NO).err
    books(month, "export", "--sent", *WHO).check(NO)
    assert [state for _, state, _ in payments(month)] == ["paid", "unknown", "unknown", "unknown"]
    books(month, "export", "--not-sent", *WHO).check(YES)

    await_workers()
    before_export = datetime.datetime.now(datetime.UTC).isoformat()
    month.app.query(f"ALTER TABLE {month.app.table} ADD CONSTRAINT takes_none CHECK (kind <> '{month.kind}')")
    assert "takes_none" in books(month, "export").err
    month.app.query(f"ALTER TABLE {month.app.table} DROP CONSTRAINT takes_none")
    assert [row["amount"] for row in books(month, "export").check(YES).json] == ["20", "30"]
    eventually(lambda: copied_amounts() == ["1", "20", "30", "0"], 20, "the coordinator has the exported amounts")

    await_workers()
    month.app.query("UPDATE leasehold_transfer SET receipt = '~file', verdict = NULL, amount = '3' WHERE payee > 'bo'")
    month.ctl("outbox", "restored", month.kind, "--since", before_export, *WHO).check(YES)
    assert payments(month) == [("ann", "paid", "1"), ("bo", "paid", "20"), ("cy", "unknown", "30")]


def hide_end_of_forwarder(month):
    """It seems to have ended only after the export has begun, however slow the test is."""
    heard_lately = "UPDATE lease.outbox_source SET seen_at = now() + interval '1 minute' WHERE kind = %s"
    month.place.database.query(heard_lately, [month.kind])


@pytest.mark.default_for("postgresql")
def test_batch_file__is_printed_only_once_its_loss_would_be_noticed(month):
    """test_promoted_replica.py has a real failover."""

    def move_mark(microseconds):
        marks = "leasehold_source" if month.app.is_mysql else "lease_outbox.source"
        month.app.query(f"UPDATE {marks} SET mark = mark + %s WHERE kind = %s", microseconds, month.kind)

    sealed(month, {"ann": 1})
    pay(month, "file", sent=1)
    month.app.forwarding.kill()
    try:
        move_mark(-60_000_000)
        assert "lacks commits" in books(month, "export").check(NO).err
        move_mark(60_000_000)
        assert payments(month) == [("ann", "unexported", "1")]

        hide_end_of_forwarder(month)
        export = month.ctl.start("books", "export", month.run, "-o", "json")
        assert any(b"waiting for the forwarder" in line for line in export.stderr)
        assert payments(month) == [("ann", "paid", "1")]
    finally:
        month.app.forwarding = month.app.forwarder(month.place)
    printed, _ = export.communicate(timeout=60)
    assert (export.returncode, [row["payee"] for row in json.loads(printed)]) == (YES, ["ann"])


def test_batch_file__says_how_to_print_it_if_the_forwarder_stays_away(month):
    sealed(month, {"ann": 1})
    pay(month, "file", sent=1)
    month.app.forwarding.kill()
    try:
        hide_end_of_forwarder(month)
        unprinted = books(month, "export").check(TEMPORARY)
    finally:
        month.app.forwarding = month.app.forwarder(month.place)
    assert unprinted.out == "" and "has not heard from a forwarder" in unprinted.err
    (name,) = re.findall(r"print the list with --file (\S+)", unprinted.err)
    assert "give --file" in books(month, "export").check(NO).err
    assert [row["payee"] for row in books(month, "export", "--file", name).check(YES).json] == ["ann"]


@pytest.mark.default_for("postgresql")
def test_batch_file__waits_until_a_return_is_booked(month):
    sealed(month, {"ann": 1, "bo": 2})
    pay(month, "file", sent=2)
    month.payer.stop()
    month.ctl("transfer", "resolve", transfer(month, "bo"), "--returned", *WHO).check(YES)
    assert "1 transfers still wait" in books(month, "export").check(NO).err
    month.payer.work(month.kind, "file")
    month.await_counts(sent=1, returned=1)
    assert [row["payee"] for row in books(month, "export").check(YES).json] == ["ann"]
