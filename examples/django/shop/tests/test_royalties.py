# mypy: allow-untyped-decorators
from datetime import datetime
from decimal import Decimal

import pytest

from leasehold import Outcome
from leasehold.testing import Kit
from shop.jobs import settle_royalties
from shop.models import Payout, Sale, Seller

pytestmark = pytest.mark.django_db(transaction=True)
at = datetime.fromisoformat


def reset() -> None:
    for model in (Payout, Sale, Seller):
        model.objects.all().delete()
    Seller.objects.bulk_create(Seller(id=n, rate=Decimal("0.7")) for n in range(1, 1201))
    june = at("2026-06-15T12:00+09:00")
    Sale.objects.bulk_create(Sale(seller_id=n, amount=1000 + n, booked_at=june) for n in range(1, 1201, 2))


def test_royalties_survive_a_crash(leasehold_kit: Kit) -> None:
    leasehold_kit.set_time(at("2026-07-02T00:00+09:00"))
    assert not leasehold_kit.rehearse(reset, settle_royalties).doubts


def sell(seller: Seller, amount: int, time: str = "2026-06-15T12:00+09:00") -> None:
    Sale.objects.create(seller=seller, amount=amount, booked_at=at(time))


def test_each_sale_is_paid_with_its_month_in_seoul(leasehold_kit: Kit) -> None:
    seller = Seller.objects.create(rate=1)
    sell(seller, 1, "2026-05-31T14:59:59+00:00")
    sell(seller, 20, "2026-05-31T15:00:00+00:00")
    sell(seller, 300, "2026-06-30T14:59:59+00:00")
    sell(seller, 4000, "2026-06-30T15:00:00+00:00")
    leasehold_kit.set_time(at("2026-08-02T00:00+09:00"))
    assert settle_royalties() is Outcome.FINISHED
    assert dict(Payout.objects.values_list("period", "amount")) == {"2026-06": 320, "2026-07": 4000}


def test_a_month_waits_for_sales_that_commit_late(leasehold_kit: Kit) -> None:
    sell(Seller.objects.create(rate=1), 100)
    leasehold_kit.set_time(at("2026-07-01T00:09+09:00"))
    settle_royalties()
    assert not Payout.objects.exists()


def test_the_months_sum_is_rounded_once_and_no_sales_give_no_payout(leasehold_kit: Kit) -> None:
    seller = Seller.objects.create(rate=Decimal("0.7"))
    Seller.objects.create(rate=Decimal("0.7"))
    for _ in range(3):
        sell(seller, 5)
    leasehold_kit.set_time(at("2026-07-02T00:00+09:00"))
    settle_royalties()
    assert list(Payout.objects.values_list("seller", "amount")) == [(seller.id, 11)]  # 10.5, and not 4 + 4 + 4
