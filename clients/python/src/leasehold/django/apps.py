"""The app's configuration."""

from django.apps import AppConfig
from django.core import checks
from django.db.models.signals import post_migrate, pre_migrate

from . import _checks, _direct, _files


class LeaseholdConfig(AppConfig):  # type: ignore[misc]
    name, label = "leasehold.django", "leasehold"

    def ready(self) -> None:
        checks.register(_checks.check, checks.Tags.models)
        pre_migrate.connect(_files.begin_migrations)
        post_migrate.connect(_files.end_migrations)
        _direct.watch_deletions()
