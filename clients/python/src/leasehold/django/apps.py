"""The app's configuration."""

from django.apps import AppConfig
from django.core import checks
from django.db.models.signals import pre_migrate

from . import _checks, _files, _uploads


class LeaseholdConfig(AppConfig):  # type: ignore[misc]
    name, label = "leasehold.django", "leasehold"

    def ready(self) -> None:
        checks.register(_checks.check, checks.Tags.models)
        pre_migrate.connect(_files.forget_outboxes)
        _uploads.route_deletions()
