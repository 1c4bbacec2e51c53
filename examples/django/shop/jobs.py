"""The job that computes each month's payouts. It never calls the bank, because a job can start over."""

from datetime import datetime, timedelta
from decimal import ROUND_HALF_UP, Decimal

from django.conf import settings
from django.db.models import QuerySet, Sum

import leasehold
from shop.models import Payout, Sale, Seller


def sales_between(start: datetime, end: datetime) -> QuerySet[Sale]:
    return Sale.objects.filter(booked_at__gte=start, booked_at__lt=end)


def sums_by_seller(sales: QuerySet[Sale]) -> QuerySet[Sale]:
    return sales.order_by().values_list("seller").annotate(Sum("amount"))


def share_of(sales: int, rate: Decimal) -> int:
    return int((sales * rate).to_integral_value(ROUND_HALF_UP))


def payout_of(period: str, seller: Seller, sales: int) -> Payout:
    return Payout(period=period, seller=seller, sales=sales, rate=seller.rate, amount=share_of(sales, seller.rate))


def pay(chunk: leasehold.Chunk) -> object:
    """Each call is one transaction. Returns the position for the next call."""
    sellers = list(Seller.objects.filter(id__gt=chunk.position).order_by("id")[:500])
    sales = sales_between(chunk.period_start, chunk.period_end).filter(seller__in=sellers)
    sold = dict(sums_by_seller(sales))
    Payout.objects.bulk_create(payout_of(chunk.period, one, sold[one.id]) for one in sellers if one.id in sold)
    return sellers[-1].id if sellers else leasehold.DONE


def totals(chunk: leasehold.Chunk) -> dict[str, int]:
    payouts = Payout.objects.filter(period=chunk.period)
    return dict(payouts.aggregate(sales=Sum("sales", default=0), amount=Sum("amount", default=0)))


def covers_all_sales(chunk: leasehold.Chunk) -> bool:
    booked = sales_between(chunk.period_start, chunk.period_end).aggregate(sales=Sum("amount", default=0))
    return bool(totals(chunk)["sales"] == booked["sales"])


def settle_royalties() -> leasehold.Outcome:
    first = settings.SHOP_FIRST_MONTH
    months = leasehold.Calendar("month", first=first, zone="Asia/Seoul", delay=timedelta(minutes=10))
    with leasehold.Client() as client:
        return client.settle(
            "royalties",
            months,
            pay,
            reads="seller/*",
            watch=lambda month: sums_by_seller(sales_between(month.start, month.end)),
            output=Payout.period,
            check=covers_all_sales,
            totals=totals,
            seal=leasehold.Seal(payee=Payout.seller, amount=Payout.amount, account=Seller.account),
        )
