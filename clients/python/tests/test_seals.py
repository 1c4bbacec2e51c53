"""Every row of seals.txt. tests/clients/money/test_seals_on_servers.py runs them on the servers."""

from decimal import Decimal

import pytest
from payroll import JUNE

import leasehold
from leasehold._job.sealing import seal_faults
from rule_tables import rows

SEALS = rows("seals", 4)
ON_SQLITE = [row for row in SEALS if not row[3].startswith("float ")]


def check(payroll, amount, also, earnings, result):
    if result.startswith("float "):
        payroll.query("ALTER TABLE payout MODIFY amount float")
        result = result.removeprefix("float ")
    currency = also.removeprefix("per ") if also.startswith("per ") else None
    payroll.seal(earnings, amount, () if currency else also.strip("-").split(), currency)
    outcome, result = payroll.release(), result.removeprefix("lenient ").removeprefix("filter ")
    if result.startswith("refused "):
        assert result.removeprefix("refused ") in outcome and payroll.send() == ""
    else:
        assert (outcome, payroll.send()) == ("FINISHED", result)


@pytest.mark.parametrize("row", ON_SQLITE, ids=lambda row: " | ".join(row[:3]))
def test_seal(payroll, row):
    check(payroll, *row)


@pytest.mark.parametrize(("kind", "codes"), [("code", seal_faults.CURRENCIES), ("word", seal_faults.WORDS)], ids=len)
def test_currencies__are_those_of_the_table(kind, codes):
    assert codes == " ".join(text for one, text in rows("seals", 2) if one == kind).split()


@pytest.mark.parametrize("row", rows("seals", 5), ids=lambda row: " | ".join(row[1:3]))
def test_redo(payroll, row):
    _, first, second, received, refused = row
    payroll.seal(first.removeprefix("plain "), currency=None if first.startswith("plain ") else "currency")
    payroll.release()
    payroll.send()
    payroll.start_over()
    payroll.seal(second, currency="currency")
    assert (payroll.release(), payroll.send()) == ("FINISHED", received)
    codes = [one._code for one in payroll.kit._coordinator.records.values()]
    assert codes.count("refused") == int(refused)


def test_sealed_list__has_totals_for_each_currency_and_is_checked(payroll):
    assert payroll.client.sealed_list("pay", JUNE) is None
    seal = payroll.seal("ann 5; ann 7; ann 3 currency=USD; bo 20; cy 0; di 1", "SUM(amount)", currency="currency")
    listed = payroll.client.sealed_list("pay", JUNE)
    assert (listed.seal, listed.payees, listed.totals) == (seal, 3, {"KRW": 33, "USD": 3})
    assert [one[1:] for one in listed.largest(2)] == [("bo", 20, "KRW"), ("ann", 12, "KRW"), ("ann", 3, "USD")]
    payroll.release()
    payroll.send()
    assert sorted(one.reference for one in payroll.bank) == [one.reference for one in listed.payments]
    assert payroll.client.result_of("send", JUNE).totals == listed.totals
    payroll.query("UPDATE payout SET currency = 'EUR' WHERE payee = 'bo'")
    with pytest.raises(leasehold.Unsendable, match="have changed since they were sealed"):
        payroll.client.sealed_list("pay", JUNE)


def test_sealed_list__adds_up_to_what_the_bank_pays(payroll):
    payroll.seal("ann 5; ann -7; bo 20; di 1", "SUM(amount)", currency="currency")
    listed = payroll.client.sealed_list("pay", JUNE)
    payroll.release()
    payroll.send()
    assert (listed.payees, listed.totals, sum(one.amount for one in payroll.bank)) == (2, {"KRW": 21}, 21)
    assert [one[1:] for one in listed.negatives] == [("ann", -2, "KRW")] and b"ann" not in listed.to_csv()


@pytest.mark.parametrize(("payee", "cell"), [row[1:] for row in rows("seals", 3) if row[0] == "cell"])
def test_file__keeps_a_payee_as_text(payee, cell):
    text = leasehold.SealedList(JUNE, "", (leasehold.Payment("r", payee, Decimal("1.50"), None),)).to_csv().decode()
    assert text == f"\ufeffreference,payee,amount,currency\r\nr,{cell},1.50,\r\n"


@pytest.mark.parametrize(("codes", "amounts"), [row[1:] for row in rows("seals", 3) if row[0] == "unit"])
def test_fractions__are_below_the_minor_unit(codes, amounts):
    def list_in(currency):
        payments = (leasehold.Payment("r", "ann", Decimal(amount), currency) for amount in amounts.split())
        return leasehold.SealedList(JUNE, "", tuple(payments))

    for code in codes.split():
        for found in (list_in(code).fractions(), list_in(None).fractions(code)):
            assert [str(payment.amount) for payment in found] == amounts.split()[1:]
    with pytest.raises(ValueError, match="names no currency"):
        list_in(None).fractions()


@pytest.mark.parametrize(
    ("earnings", "refusal"),
    [
        ("ann· 1", "unusable payee"),
        ("; ".join(f"ann 1 currency=C{number}" for number in range(51)), "than 50 currencies"),
    ],
    ids=["payee", "currencies"],
)
def test_seal_with_a_currency__has_limits(payroll, earnings, refusal):
    check(payroll, "amount", "per currency", earnings, f"refused {refusal}")


def test_converted_currencies__are_added_up_if_their_column_is_exempt(payroll):
    payroll.seal("ann 1300; ann 1 currency=USD", "SUM(amount)", exempt="payout.currency")
    assert (payroll.release(), payroll.send()) == ("FINISHED", "ann=1301")
