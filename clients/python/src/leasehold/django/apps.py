"""The app's configuration, and its system checks."""

from typing import Any

from django.apps import AppConfig, apps
from django.core import checks
from django.db import connections

from . import _files


class LeaseholdConfig(AppConfig):  # type: ignore[misc]
    name, label = "leasehold.django", "leasehold"

    def ready(self) -> None:
        checks.register(_check, checks.Tags.models)


def _check(**_: object) -> list[Any]:
    found = [
        checks.Warning(
            "It has no index, so each check before a deletion reads the whole table.",
            hint="Add db_index=True, or give the kind bundles, which share one read among their files.",
            obj=field,
            id="leasehold.W001",
        )
        for field in _files.all_fields()
        if _files.is_watched(field.storage) and field.model._meta.managed and not _is_indexed(field)
    ]
    for alias in _files.databases():
        if connections[alias].vendor not in _files.VENDORS:
            text = f"The database {alias} can have no outbox, so the files of its registered models are never deleted."
            found.append(checks.Warning(text, hint="Use PostgreSQL, MySQL or MariaDB.", id="leasehold.W002"))
    if _files.delays and apps.is_installed("django_cleanup"):
        text = "django-cleanup deletes files at once, even those that another row uses."
        found.append(checks.Warning(text, hint="Remove it from INSTALLED_APPS.", id="leasehold.W003"))
    return found


def _is_indexed(field: Any) -> bool:
    meta = field.model._meta
    lists = [one.fields for one in [*meta.indexes, *meta.total_unique_constraints] if not one.condition]
    firsts = {names[0].lstrip("-") for names in [*lists, *meta.unique_together] if names}
    return bool(field.db_index or field.unique or field.name in firsts)
