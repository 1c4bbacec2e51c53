"""The models of the application whose jobs are rehearsed."""

import uuid

from frameworks import django, stack_of
from shops import shop_on

models = django.db.models


class Table(models.Model):
    class Meta:
        abstract, app_label = True, "market"


class Wallet(Table):
    balance = models.DecimalField(max_digits=12, decimal_places=2, default=0)
    version = models.IntegerField(default=0)


class Sale(Table):
    wallet = models.ForeignKey(Wallet, models.PROTECT)
    amount = models.IntegerField()
    settled_in = models.CharField(max_length=7, null=True)


class Payout(Table):
    period = models.CharField(max_length=7)
    sale = models.ForeignKey(Sale, models.PROTECT)
    amount = models.IntegerField()
    reference = models.UUIDField(default=uuid.uuid4)
    created_at = models.DateTimeField(auto_now_add=True)


class Receipt(Table):
    id = models.UUIDField(primary_key=True, default=uuid.uuid4)
    period = models.CharField(max_length=7)
    payout = models.ForeignKey(Payout, models.CASCADE)


class Summary(Table):
    period = models.CharField(max_length=7)
    total = models.IntegerField()


class Log(Table):
    text = models.CharField(max_length=40)


MODELS = (Wallet, Sale, Payout, Receipt, Summary, Log)


def shop_with_models(request):
    with shop_on(request.param, request) as shop, stack_of(shop, "django") as stack:
        with stack.connection.schema_editor() as editor:
            for model in MODELS:
                editor.create_model(model)
        yield shop
