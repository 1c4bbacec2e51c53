"""Returns, holds and currencies with the real coordinator. The operator does what `stuck` says."""

import pytest

from leasectl import CONFIGURATION, NO, YES
from payers import KIND
from sealed_months import WHO, sealed
from waiting import eventually

CURRENCY = {"seal": ["SUBSTR(payee, 4)", "amount"], "currency": "SUBSTR(payee, 1, 3)"}
NEWER_COLUMNS = ("currency", "payment", "keyed_at", "verdict", "noticed", "seal", "sent_at", "account")


def pay(month, payees, lookup="no"):
    sealed(month, payees)
    assert month.release() == "finished"
    month.payer.work(month.kind, lookup)
    month.await_counts(sent=len(payees))
    await_empty_outbox(month)


def await_empty_outbox(month):
    eventually(lambda: not month.app.keys(f"kind = '{month.kind}'"), 60, every=0.2)


def give_back(month, name):
    reference = f"{month.run}/{name}"
    return month.payer.notice(month.kind, reference, month.bank.give_back(reference))


def resolve(month, payee, *words):
    return month.ctl("transfer", "resolve", f"{month.kind}/{month.run}/{payee}", *words, *WHO)


def ledger(month):
    """The payments and the returns that the application has booked."""
    rows = (month.app.query(f"SELECT reference FROM {table}") for table in ("booked", "unbooked"))
    return [sorted(reference.removeprefix(f"{month.run}/") for (reference,) in one) for one in rows]


def unpaid(month):
    rows = month.ctl("transfer", "ls", f"{KIND}/{month.release_job}/{month.period}", "-s", "unpaid", "-o", "json").json
    return {one["payee"]: (one["state"], one["detail"]) for one in rows}


def test_return__is_listed_and_sent_again_once_although_its_notice_repeats(month):
    pay(month, {"김": 1, "bo": 2, "cy": 3}, "yes")
    give_back(month, "김")
    resolve(month, "bo", "--returned").check(YES)
    month.await_counts(sent=1, returned=2)
    assert unpaid(month) == {"김": ("returned", "closed"), "bo": ("returned", "a test")}
    assert (month.state(), month.problems("dead")) == ("sending", [])

    month.follow(*month.problems("transfer_returned", "/김"), "retry")
    month.follow(*month.problems("transfer_returned", "/bo"), "--paid-elsewhere")
    month.await_counts(sent=3)
    give_back(month, "김")
    assert "payment 1 of" in resolve(month, "김", "--returned").check(NO).err
    await_empty_outbox(month)
    listed = month.ctl("transfer", "ls", f"{KIND}/{month.release_job}/{month.period}", "-s", "unpaid")
    assert "no transfer is in that state" in listed.err
    assert (month.counts(), month.received()) == ({"sent": 3}, {"김": [1], "김/payment-2": [1], "bo": [2], "cy": [3]})
    assert ledger(month) == [["bo", "bo/payment-2", "cy", "김", "김/payment-2"], ["bo", "김"]]
    resolve(month, "김", "--returned", "--payment", "2").check(YES)
    month.await_counts(sent=2, returned=1)


def dispute(month, *payees):
    for payee in payees:
        month.payer.notice(month.kind, f"{month.run}/{payee}", "another-id")
    month.await_counts(undecided=len(payees))


@pytest.mark.default_for("postgresql-django")
def test_notice_with_another_id__pays_nobody_until_an_operator_has_asked_the_bank(month):
    pay(month, {"back": 1, "kept": 2}, "yes")
    dispute(month, "back", "kept")
    assert "the notice has the id another-id" in unpaid(month)["kept"][1]
    month.ctl("retry", f"{month.kind}/{month.run}/kept", *WHO).check(YES)
    for words in (["--not-sent"], ["--paid-elsewhere"], ["--returned", "--payment", "2"]):
        assert "has another id" in resolve(month, "kept", *words).check(NO).err
    month.await_counts(undecided=2)

    month.follow(*month.problems("transfer_undecided", "/kept"), "--sent")
    month.follow(*month.problems("transfer_undecided", "/back"), "--returned")
    month.await_counts(sent=1, returned=1)
    assert month.received() == {"back": [1], "kept": [2]}
    month.follow(*month.problems("transfer_returned"), "retry")
    month.await_counts(sent=2)
    assert month.received() == {"back": [1], "back/payment-2": [1], "kept": [2]}
    assert ledger(month) == [["back", "back/payment-2", "kept", "kept/payment-2"], ["back", "kept"]]


def test_receipt_of_a_disputed_payment__is_not_dropped_silently(month):
    pay(month, {"kept": 2}, "yes")
    dispute(month, "kept")
    assert "--receipt is not stored" in resolve(month, "kept", "--sent", "--receipt", "other").check(YES).err
    month.await_counts(sent=1)


@pytest.mark.default_for("postgresql-django")
def test_disputed_payment_whose_amount_a_restore_has_lost__is_booked_with_the_amount_on_the_statement(month):
    pay(month, {"kept": 2}, "yes")
    dispute(month, "kept")
    month.app.query("UPDATE leasehold_transfer SET amount = '0' WHERE run = %s", month.run)
    assert "--amount" in resolve(month, "kept", "--sent").check(NO).err
    resolve(month, "kept", "--sent", "--amount", "3").check(YES)
    month.await_counts(sent=1)
    assert month.differences() == {"kept": "-1"}
    (payment,) = month.ctl("books", "payments", month.run, "-o", "json").json
    assert (payment["reference"], payment["state"], payment["method"]) == (f"{month.run}/kept", "paid", "bank")


def test_held_payees__brake_nobody_and_are_paid_when_they_are_cleared(month):
    month.ctl("kind", "set", month.kind, "--brake-after", "3").check(YES)
    held = [f"a{number}" for number in range(8)]
    for payee in held:
        month.app.query("INSERT INTO on_hold VALUES (%s)", payee)
    sealed(month, dict.fromkeys([*held, "x.cancelled", "y", "z"], 5))
    month.release()
    month.payer.work(month.kind, "yes")
    month.await_counts(sent=2, held=8, dropped=1)
    aging = "UPDATE lease.period_history SET changed_at = changed_at - interval '6 hours' WHERE job = %s"
    month.place.database.query(aging, [month.release_job])
    asked = "SELECT min(failures) FROM leasehold_transfer WHERE run = %s AND state = 'held'"
    while month.app.query(asked, month.run) == [(1,)]:
        assert [one for one in month.ctl("stuck", "-o", "json").json if month.tag in one["subject"]] == []
    assert (unpaid(month), month.state()) == (dict.fromkeys(held, ("held", "unverified")), "sending")
    assert not any(month.bank.calls[f"{month.run}/{payee}"] for payee in held)

    eventually(lambda: resolve(month, "a0", "--paid-elsewhere").code == YES, 30, every=0.5)
    month.app.query("DELETE FROM on_hold")
    month.await_counts(sent=10, dropped=1)
    assert month.received() == {payee: [5] for payee in [*held[1:], "y", "z"]}


def test_currencies__are_sealed_and_never_added_up(month):
    sealed(month, {"KRWann": 7000, "USDann": 70, "JPYbo": 500}, **CURRENCY)
    month.release()
    month.app.query("UPDATE royalty SET payee = 'EURann' WHERE payee = 'USDann'")
    month.payer.work(month.kind, "no")
    month.await_counts(sent=3)
    (row,) = month.ctl("transfer", "count", f"{KIND}/{month.release_job}", "-o", "json").json
    assert row["amount"] == "500 JPY, 7000 KRW, 70 USD"
    month.redo({"KRWann": 7000, "USDann": 70, "USDbo": 5}, **CURRENCY)
    month.release()
    month.await_counts(sent=2, refused=1)
    assert unpaid(month)["bo/USD"][1].endswith("500 JPY was sent [currency_moved]")
    assert month.differences() == {"bo/JPY": "-500"}
    assert month.received() == {"ann/KRW": [7000], "ann/USD": [70], "bo/JPY": [500]}
    assert month.bank.currencies[f"{month.run}/ann/USD"] == "USD"


def test_tables_of_an_older_release__are_refused_until_apply_adds_to_them(month, tmp_path):
    sealed(month, {"ann": 1, "bo": 2})
    month.bank.fate = lambda reference: "refused" if reference.endswith("bo") else "ok"
    month.release()
    month.payer.work(month.kind, "no")
    month.await_counts(sent=1, refused=1)
    month.app.query(f"ALTER TABLE leasehold_transfer {', '.join(f'DROP {name}' for name in NEWER_COLUMNS)}")
    month.app.query("DROP TABLE leasehold_return")
    assert "[record_outdated]" in give_back(month, "ann")
    assert "run 'leasectl apply'" in resolve(month, "bo", "--paid-elsewhere").check(CONFIGURATION).err

    (file := tmp_path / "leasehold.ini").write_text(f"[application]\nname = shop\n[transfers {month.kind}]\n")
    month.ctl("apply", file).check(YES)
    resolve(month, "bo", "--paid-elsewhere").check(YES)
    give_back(month, "ann")
    month.await_counts(sent=1, returned=1)
