"""A seal, its release and its transfers, in both clients and on each server."""

import pytest

from payers import KIND, payer_of
from sealed_months import PAID, PAYEES, WHO, enqueued, received, sealed
from services import result_of


def test_seal__is_the_same_in_the_other_client(month, app, bank, place, tmp_path, request):
    other = "sqlalchemy" if "java" in request.node.name else "java"
    seal = sealed(month, seal=["royalty.payee", "amount", "cents"])
    app.query("UPDATE royalty SET status = 'approved'")
    with payer_of(other, app.shop, bank, place, tmp_path) as month.payer:
        assert (month.result()["seal"], month.release(seal)) == (seal, "finished")


@pytest.mark.parametrize(
    "edit",
    [
        "DELETE FROM royalty WHERE payee = 'di'",
        "UPDATE royalty SET amount = '7000' WHERE payee = 'ann'",
        "UPDATE royalty SET cents = 1 WHERE payee = 'ann'",
        "INSERT INTO royalty VALUES ('2026-06', 'eve', '1', 1, 'new')",
    ],
    ids=["deleted", "amount", "also", "added"],
)
def test_rows_that_differ_from_their_seal__are_not_released(month, edit):
    seal = sealed(month, seal=["payee", "amount", "cents"])
    month.app.query(edit)
    assert "have changed since they were sealed" in month.release(seal) and enqueued(month) == []
    (problem,) = month.problems("failed")
    month.follow(problem, "start-over")
    month.compute_again(seal=["payee", "amount", "cents"])
    assert month.release(seal) == "finished"
    month.payer.work(month.kind, "yes")
    month.await_counts(sent=4)
    assert received(month) == PAID


@pytest.mark.parametrize(
    ("row", "fault"),
    [
        (("zed", None), "has no amount for the payee 'zed'"),
        (("ann", 1), "has 2 rows for the payee 'ann'"),
        ((None, 17), "has a row without a payee, or with one that is no text; its amount is 17"),
        (("zed\n", 1), "has the unusable payee 'zed"),
        (("한" * 70, 1), "has the unusable payee '한"),
        (("zed", "1e9"), "has the amount '1e9' for the payee 'zed'"),
    ],
    ids=["amount", "twice", "payee", "control", "long", "number"],
)
def test_row_that_cannot_be_sent__is_named_before_anything_is_enqueued(month, row, fault):
    sealed(month, [*PAYEES.items(), row])
    assert month.release().startswith(f"Unsendable: {month.run} {fault}") and enqueued(month) == []
    assert fault in month.problems("failed")[0]["cause"]


def test_sum__pays_a_payee_of_several_rows_once(month):
    sealed(month, [("ann", 1), ("bo", 2), ("ann", 30)], seal=["payee", "SUM(cents)"])
    assert month.release() == "finished"
    month.payer.work(month.kind, "no")
    month.await_counts(sent=2)
    assert month.received() == {"ann": [31], "bo": [2]}


def test_doubt__holds_the_release_until_it_is_dismissed(month):
    if month.is_blind:
        pytest.skip("the server does not say which tables a chunk reads")
    sealed(month, unprotected=True)
    assert "exchange" in result_of(month.place, f"{month.job}/2026-06", "finished")["result"]["doubts"][0]
    month.ctl("dismiss", f"{KIND}/{month.job}", *WHO).check(0)
    month.period = "2026-07"
    sealed(month)
    month.period = "2026-06"
    assert (month.release(), enqueued(month)) == ("not_ready", [])
    (problem,) = month.problems("doubted")
    month.follow(problem, "--doubts")
    assert (month.problems("doubted"), month.release()) == ([], "finished")

    month.ctl("start-over", month.run, "--discard", "--despite", month.release_job, *WHO).check(0)
    assert (month.compute(unprotected=True), month.release()) == ("finished", "not_ready")


def test_period_without_a_seal__is_not_released(month):
    sealed(month, seal=[])
    assert "finished without a seal" in month.release() and enqueued(month) == []
