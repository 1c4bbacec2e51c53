# mypy: allow-subclassing-any
import random
from datetime import datetime, timedelta
from decimal import Decimal

from django.conf import settings
from django.core.management import BaseCommand, CommandError
from django.db import transaction
from django.utils import timezone

from shop.models import Sale, Seller

SELLERS = 2000
CLOSED = 17  # the seller whose account the bank refuses


class Command(BaseCommand):
    help = "Fills an empty shop with sellers, and with their sales of the first month."

    def handle(self, *args: object, **options: object) -> None:
        if Seller.objects.exists():
            raise CommandError("the shop has sellers already")
        start = timezone.make_aware(datetime.strptime(settings.SHOP_FIRST_MONTH, "%Y-%m"))
        dice = random.Random(1)
        with transaction.atomic():
            Seller.objects.bulk_create(
                Seller(
                    name=f"Seller {number}",
                    account=f"closed-{number}" if number == CLOSED else f"account-{number}",
                    rate=Decimal(dice.randrange(50, 90)) / 100,
                )
                for number in range(1, SELLERS + 1)
            )
            Sale.objects.bulk_create(
                Sale(seller=seller, amount=dice.randrange(100, 20000), booked_at=start + timedelta(28 * dice.random()))
                for seller in Seller.objects.order_by("id")
                if seller.id % 50  # the others have sold nothing
                for _ in range(3)
            )
