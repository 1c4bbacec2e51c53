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
from django.db import connections
from django.db.models import signals
from django.db.models.fields.files import FieldFile, ImageFieldFile

from .. import _say as say
from .._message import split
from . import _direct, _files
from ._deleting import file_deleted

TESTED = ((4, 1), (4, 2), (5, 0), (5, 1), (5, 2), (6, 0), (6, 1))
"""The versions of Django on which the wrappers of its private methods are tested."""


class _Finding(NamedTuple):
    id: str
    subject: Any
    text: str
    hint: str
    level: int = checks.WARNING
    """What release 0.6.0 did not report is only INFO, so that it fails no `check --fail-level WARNING`."""


def check(**_: object) -> list[Any]:
    found = (*_of_the_project(), *(one for field in _files.delays for one in _of_a_field(field)))
    return [
        checks.CheckMessage(one.level, one.text, one.hint, one.subject, f"leasehold.{one.id}")
        for one in found
        if not _is_silenced(one)
    ]


def _is_silenced(finding: _Finding) -> bool:
    reasons, code = getattr(settings, "LEASEHOLD_SILENCED", {}), split(finding.text)[1]
    if not isinstance(reasons, Mapping) or not all(reasons.values()):
        raise ImproperlyConfigured('LEASEHOLD_SILENCED gives a reason for each check: {"no_quarantine": "REASON"}')
    return code in reasons or f"{code} {finding.subject}" in reasons


def _of_the_project() -> Iterator[_Finding]:
    for field in _files.all_fields():
        if _files.is_watched(_files.storage_in(field)) and _is_users(field.model) and not _files.is_indexed(field):
            hint = "Add db_index=True, or give the kind bundles, which share one read among their files."
            yield _Finding("W001", field, say.COLUMN_NOT_INDEXED(), hint)
    for alias in _files.databases():
        if connections[alias].vendor not in _files.VENDORS:
            yield _Finding("W002", None, say.NO_OUTBOX_POSSIBLE(alias), "Use PostgreSQL, MySQL or MariaDB.")
        elif getattr(settings, "LEASEHOLD_FILES_QUARANTINE", None) is None:
            hint = "Set LEASEHOLD_FILES_QUARANTINE = 30 * 86400."
            yield _Finding("I001", None, say.NO_QUARANTINE(_files.outbox_of(alias).kind), hint, checks.INFO)
    if _files.delays and apps.is_installed("django_cleanup"):
        yield _Finding("W003", None, say.DJANGO_CLEANUP(), "Remove it from INSTALLED_APPS.")
    if _files.delays and django.VERSION[:2] not in TESTED:
        hint = "Upgrade Leasehold, or switch the quarantine on and watch report_files."
        yield _Finding("W004", None, say.DJANGO_UNTESTED(django.__version__), hint)


def _of_a_field(field: Any) -> Iterator[_Finding]:
    is_picked = field.has_default() and callable(field.default)
    if is_picked and (level := _judge("LEASEHOLD_FILES_KEEP", field.get_default)):
        yield _Finding("W005", field, say.DEFAULT_NOT_KEPT(), "List them in LEASEHOLD_FILES_KEEP.", level)
    for function in () if _direct.intercepts() else filter(_calls_a_storage, _run_at_a_deletion(field.model)):
        if level := _judge("LEASEHOLD_FILES_ROUTE", lambda: field.generate_filename(field.model(), "a.png")):
            text = say.DELETES_AT_ONCE(f"{function.__module__}.{function.__qualname__}")
            yield _Finding("W006", field, text, "Set LEASEHOLD_FILES_INTERCEPT = True.", level)
    if _picks_its_storage(field):
        hint = "Name them: register(Model, storages=[...])."
        yield _Finding("I002", field, say.STORAGE_BY_ROW(), hint, checks.INFO)
    deleting = {one for one in field.attr_class.__mro__ if "delete" in vars(one)}  # Django's may come first
    if deleting - {FieldFile, ImageFieldFile} and not file_deleted.has_listeners():
        hint = "Delete them in a receiver of leasehold.django.file_deleted."
        yield _Finding("W007", field, say.THUMBNAILS_STAY(), hint)


def _picks_its_storage(field: Any) -> bool:
    """Whether its files' class seems to choose among storages that we do not know."""
    own = [vars(one) for one in field.attr_class.__mro__ if not one.__module__.startswith("django.")]
    codes = (code for one in own if (code := getattr(one.get("__init__"), "__code__", None)))
    is_set = any(one.opname == "STORE_ATTR" and one.argval == "storage" for code in codes for one in dis.Bytecode(code))
    return (is_set or any("storage" in one for one in own)) and not isinstance(_files.storage_in(field), _files.StorageGroup)


def _judge(setting: str, find_name: Callable[[], object]) -> int:
    """The finding's level, or 0 if the setting's patterns cover a name of this field."""
    if not getattr(settings, setting, ()):
        return int(checks.WARNING)
    try:
        name = find_name()
    except Exception:  # the user's function needs a saved row, or a table that is not there yet
        return 0
    return 0 if not name or _files.matcher(setting)(str(name)) else int(checks.INFO)


def _is_users(model: Any) -> bool:
    """Whether the project can give it an index."""
    folders = Path(getattr(sys.modules.get(model.__module__), "__file__", None) or "").parts
    return model._meta.managed and {"site-packages", "dist-packages"}.isdisjoint(folders)


def _run_at_a_deletion(model: Any) -> Iterator[Any]:
    yield model.delete
    for signal in signals.pre_delete, signals.post_delete:
        receivers = signal._live_receivers(model)
        yield from (*receivers[0], *receivers[1]) if isinstance(receivers, tuple) else receivers  # since Django 5


def _calls_a_storage(function: Any) -> bool:
    names = set(_names_in(code)) if (code := getattr(inspect.unwrap(function), "__code__", None)) else set()
    return any("delete" in name for name in names) and any(name.endswith("storage") for name in names)


def _names_in(code: CodeType) -> Iterator[str]:
    yield from (*code.co_names, *code.co_varnames, *code.co_freevars)
    yield from (name for inner in code.co_consts if isinstance(inner, CodeType) for name in _names_in(inner))
