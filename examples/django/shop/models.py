# mypy: allow-subclassing-any, allow-untyped-decorators
"""The shop's tables. Every amount is a whole number of won, the currency's smallest unit."""

from pathlib import PurePath
from uuid import uuid4

from django.conf import settings
from django.db import models
from django.utils import timezone

from leasehold.django import register


def picture_name(seller: Seller, filename: str) -> str:
    return f"pictures/{uuid4()}{PurePath(filename).suffix}"  # no name is ever used twice


@register(delay=settings.SHOP_FILE_DELAY)
class Seller(models.Model):
    name = models.CharField(max_length=200)
    picture = models.FileField(upload_to=picture_name, blank=True, db_index=True)
    account = models.CharField(max_length=64)
    rate = models.DecimalField(max_digits=5, decimal_places=4)  # the seller's share, such as 0.7

    class Meta:
        db_table = "seller"


class Sale(models.Model):
    seller = models.ForeignKey(Seller, models.PROTECT)
    amount = models.BigIntegerField()
    # When the row was written, so that a sale which is reported late is paid with a later month.
    booked_at = models.DateTimeField(default=timezone.now, db_index=True)

    class Meta:
        db_table = "sale"


class Payout(models.Model):
    period = models.CharField(max_length=10)  # such as 2026-06
    seller = models.ForeignKey(Seller, models.PROTECT)
    sales = models.BigIntegerField()  # what the seller has sold in the period
    rate = models.DecimalField(max_digits=5, decimal_places=4)  # kept for corrections, because the seller's may change
    amount = models.BigIntegerField()  # what the seller gets

    class Meta:
        db_table = "payout"
        constraints = [models.UniqueConstraint(fields=["period", "seller"], name="one_payout_a_period")]


class Approval(models.Model):
    period = models.CharField(max_length=10)
    seal = models.CharField(max_length=64)
    approver = models.CharField(max_length=150)
    approved_at = models.DateTimeField(auto_now_add=True)

    class Meta:
        db_table = "approval"
        constraints = [models.UniqueConstraint(fields=["period", "seal"], name="one_approval_a_seal")]
