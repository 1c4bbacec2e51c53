# mypy: allow-subclassing-any
import os

from django.contrib.auth.models import Permission, User
from django.core.management import BaseCommand, CommandError


class Command(BaseCommand):
    help = "Adds two logins for a trial, with the password in SHOP_PASSWORD: ann may approve a month, and bob read it."

    def handle(self, *args: object, **options: object) -> None:
        if not (password := os.environ.get("SHOP_PASSWORD")):
            raise CommandError("set SHOP_PASSWORD")
        for name, permissions in {"ann": ["view_approval", "add_approval"], "bob": ["view_approval"]}.items():
            user = User.objects.create_user(name, password=password, is_staff=True)
            user.user_permissions.set(Permission.objects.filter(codename__in=permissions))
