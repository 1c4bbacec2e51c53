"""The system checks."""

import dis
import inspect
import sys
from collections.abc import Callable, Iterator, Mapping
from pathlib import Path
from types import CodeType
from typing import Any, NamedTuple

import django
from django.apps import apps
from django.conf import settings
from django.core import checks
from django.core.exceptions import ImproperlyConfigured
from django.db import connections, models
from django.db.models import signals
from django.db.models.fields.files import FieldFile, ImageFieldFile

from .. import _messages as messages
from .._errors import LeaseError
from .._reason import Reason
from . import _files
from ._signals import file_deleted

TESTED = ((5, 2), (6, 0), (6, 1))
"""The versions of Django on which the wrappers of its private methods are tested."""
_STOP_THE_WORKER = ("django_cleanup", "default_not_kept", "storage_by_row", "thumbnails_stay")


class _Finding(NamedTuple):
    id: str
    subject: Any
    text: str
    hint: str
    level: int = checks.WARNING


def check(**_: object) -> list[Any]:
    return [
        checks.CheckMessage(found.level, found.text, hint=found.hint, obj=found.subject, id=f"leasehold.{found.id}")
        for found in _findings()
    ]


def require_answers() -> None:
    """Keeps a worker from starting while a check says that it would delete a needed file, or leave deleted ones."""
    for found in _findings():
        code = Reason.parse(found.text).code
        if code in _STOP_THE_WORKER and f"leasehold.{found.id}" not in settings.SILENCED_SYSTEM_CHECKS:
            name = f"{code} {found.subject}" if found.subject else code
            advice = f'{found.hint} If that does not apply, add "{name}": "REASON" to LEASEHOLD_SILENCED.'
            text = Reason.parse(found.text).text
            raise LeaseError(
                Reason(code, f"no file is deleted, because of {found.subject or 'a check'}: {text} {advice}")
            )


def _findings() -> list[_Finding]:
    findings = list(_of_the_project())
    for field in _files.delays:
        findings += _of_a_field(field)
    return [found for found in findings if not _is_silenced(found)]


def _is_silenced(finding: _Finding) -> bool:
    reasons = getattr(settings, "LEASEHOLD_SILENCED", {})
    code = Reason.parse(finding.text).code
    if not isinstance(reasons, Mapping) or not all(reasons.values()):
        raise ImproperlyConfigured('LEASEHOLD_SILENCED gives a reason for each check: {"thumbnails_stay": "REASON"}')
    return code in reasons or f"{code} {finding.subject}" in reasons


def _of_the_project() -> Iterator[_Finding]:
    for field in _files.all_fields():
        if (
            _files.is_watched(_files.storage_in(field))
            and _belongs_to_project(field.model)
            and not _files.is_indexed(field)
        ):
            hint = "Add db_index=True, or give the kind bundles, which share one read among their files."
            yield _Finding("W001", field, messages.COLUMN_NOT_INDEXED(), hint)
    for alias in _files.databases():
        if connections[alias].vendor not in _files.VENDORS:
            yield _Finding("W002", None, messages.NO_OUTBOX_POSSIBLE(alias), "Use PostgreSQL, MySQL or MariaDB.")
    if _files.delays and apps.is_installed("django_cleanup"):
        yield _Finding("W003", None, messages.DJANGO_CLEANUP(), "Remove it from INSTALLED_APPS.", checks.ERROR)
    if _files.delays and django.VERSION[:2] not in TESTED:
        hint = "Upgrade Leasehold, or watch report_files."
        yield _Finding("W004", None, messages.DJANGO_UNTESTED(django.__version__), hint)


def _of_a_field(field: Any) -> Iterator[_Finding]:
    is_picked = field.has_default() and callable(field.default)
    if is_picked and not _is_covered("LEASEHOLD_FILES_KEEP", field.get_default):
        yield _Finding("W005", field, messages.DEFAULT_NOT_KEPT(), "List them in LEASEHOLD_FILES_KEEP.")
    deletion_hooks = () if _files.intercepts() else _run_at_a_deletion(field.model)
    for function in filter(_calls_a_storage, deletion_hooks):
        if not _is_covered("LEASEHOLD_FILES_ROUTE", lambda: field.generate_filename(field.model(), "a.png")):
            text = messages.DELETES_AT_ONCE(f"{function.__module__}.{function.__qualname__}")
            yield _Finding("W006", field, text, "Set LEASEHOLD_FILES_INTERCEPT = True.")
    if _picks_its_storage(field):
        hint = "Name them: register(Model, storages=[...])."
        yield _Finding("I002", field, messages.STORAGE_BY_ROW(), hint)
    deleting = {base for base in field.attr_class.__mro__ if "delete" in vars(base)}
    if deleting - {FieldFile, ImageFieldFile} and not file_deleted.has_listeners():
        hint = "Delete them in a receiver of leasehold.django.file_deleted."
        yield _Finding("W007", field, messages.THUMBNAILS_STAY(), hint)
    for key in _database_cascades_to(field.model):
        yield _Finding("W008", field, messages.DATABASE_CASCADE(key), "Use CASCADE, or run report_files --queue.")


def _database_cascades_to(model: Any) -> list[Any]:
    """Lists the foreign keys by which the database deletes the model's rows. Django 6.1 has added DB_CASCADE."""
    cascade = getattr(models, "DB_CASCADE", None)
    keys = [field for field in model._meta.concrete_fields if field.remote_field]
    return [key for key in keys if cascade and key.remote_field.on_delete is cascade]


def _picks_its_storage(field: Any) -> bool:
    """Whether its files' class seems to choose among storages that we do not know."""
    if isinstance(_files.storage_in(field), _files.StorageGroup):
        return False
    classes = [base for base in field.attr_class.__mro__ if not base.__module__.startswith("django.")]
    return any("storage" in vars(base) or _assigns_storage(vars(base).get("__init__")) for base in classes)


def _assigns_storage(function: Any) -> bool:
    code = getattr(function, "__code__", None)
    if not code:
        return False
    return any(step.opname == "STORE_ATTR" and step.argval == "storage" for step in dis.Bytecode(code))


def _is_covered(setting: str, find_name: Callable[[], object]) -> bool:
    """Whether the setting's patterns cover a name of this field."""
    if not getattr(settings, setting, ()):
        return False
    try:
        name = find_name()
    except Exception:  # The user's function may need a saved row, or a table that is not there yet.
        return True
    return not name or _files.matcher(setting)(str(name))


def _belongs_to_project(model: Any) -> bool:
    """Whether the project can give the model an index."""
    folders = Path(getattr(sys.modules.get(model.__module__), "__file__", None) or "").parts
    return model._meta.managed and {"site-packages", "dist-packages"}.isdisjoint(folders)


def _run_at_a_deletion(model: Any) -> Iterator[Any]:
    yield model.delete
    for signal in signals.pre_delete, signals.post_delete:
        synchronous, asynchronous = signal._live_receivers(model)
        yield from synchronous
        yield from asynchronous


def _calls_a_storage(function: Any) -> bool:
    code = getattr(inspect.unwrap(function), "__code__", None)
    names = set(_names_in(code)) if code else set()
    return any("delete" in name for name in names) and any(name.endswith("storage") for name in names)


def _names_in(code: CodeType) -> Iterator[str]:
    yield from (*code.co_names, *code.co_varnames, *code.co_freevars)
    yield from (name for inner in code.co_consts if isinstance(inner, CodeType) for name in _names_in(inner))
