# mypy: allow-subclassing-any
from django.core.management import BaseCommand

from shop.jobs import settle_royalties
from shop.transfers import release_royalties


class Command(BaseCommand):
    help = "Settles each month that has ended, and releases each approved month. Run it every few minutes."

    def handle(self, *args: object, **options: object) -> None:
        try:
            self.stdout.write(f"royalties: {settle_royalties().name}")
        finally:  # a failure in July must not keep June's money back
            self.stdout.write(f"send-royalties: {release_royalties().name}")
