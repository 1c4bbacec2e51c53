"""The system checks."""

import inspect
from collections.abc import Iterator
from types import CodeType
from typing import Any

import django
from django.apps import apps
from django.conf import settings
from django.core import checks
from django.db import connections
from django.db.models import signals
from django.db.models.fields.files import FieldFile, ImageFieldFile

from . import _files
from ._deleting import file_deleted

TESTED = ((4, 1), (4, 2), (5, 0), (5, 1), (5, 2), (6, 0), (6, 1))
"""The versions of Django on which the wrappers of its private methods are tested."""


def check(**_: object) -> list[Any]:
    found = (*_of_the_project(), *(one for field in _files.delays for one in _of_a_field(field)))
    return [checks.Warning(text, hint, subject, f"leasehold.W00{number}") for number, subject, text, hint in found]


def _of_the_project() -> Iterator[tuple[int, Any, str, str]]:
    for field in _files.all_fields():
        if _files.is_watched(field.storage) and field.model._meta.managed and not _is_indexed(field):
            text = "It has no index, so each check before a deletion reads the whole table."
            yield 1, field, text, "Add db_index=True, or give the kind bundles, which share one read among their files."
    for alias in _files.databases():
        if connections[alias].vendor not in _files.VENDORS:
            text = f"The database {alias} can have no outbox, so the files of its registered models are never deleted."
            yield 2, None, text, "Use PostgreSQL, MySQL or MariaDB."
    if _files.delays and apps.is_installed("django_cleanup"):
        text = "django-cleanup deletes files at once, even those that another row uses."
        yield 3, None, text, "Remove it from INSTALLED_APPS."
    if _files.delays and django.VERSION[:2] not in TESTED:
        text = f"Leasehold wraps private methods of Django, and was not tested with Django {django.__version__}."
        yield 4, None, text, "Upgrade Leasehold, or switch the quarantine on and watch report_files."


def _of_a_field(field: Any) -> Iterator[tuple[int, Any, str, str]]:
    if field.has_default() and callable(field.default) and not getattr(settings, "LEASEHOLD_FILES_KEEP", ()):
        text = "A function picks its default. If it can pick several files, each is deleted once no row has it."
        yield 5, field, text, "List them in LEASEHOLD_FILES_KEEP."
    if not getattr(settings, "LEASEHOLD_FILES_ROUTE", ()):
        for function in filter(_calls_a_storage, _run_at_a_deletion(field.model)):
            text = f"{function.__module__}.{function.__qualname__} seems to delete files at once, even shared ones."
            yield 6, field, text, "Remove it, or list the field's folder in LEASEHOLD_FILES_ROUTE."
    deleting = {one for one in field.attr_class.__mro__ if "delete" in vars(one)}  # Django's may come first
    if deleting - {FieldFile, ImageFieldFile} and not file_deleted.has_listeners():
        text = "Its files have their own delete(), which the worker does not call, so thumbnails may stay for good."
        yield 7, field, text, "Delete them in a receiver of leasehold.django.file_deleted."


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


def _is_indexed(field: Any) -> bool:
    meta = field.model._meta
    lists = [one.fields for one in [*meta.indexes, *meta.total_unique_constraints] if not one.condition]
    firsts = {names[0].lstrip("-") for names in [*lists, *meta.unique_together] if names}
    return bool(field.db_index or field.unique or field.name in firsts)
