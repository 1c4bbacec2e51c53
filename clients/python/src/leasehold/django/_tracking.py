"""Tells the outbox of each name that a registered field gains or loses, in the transaction of the change.

Signals would miss update() and the bulk methods, and would make a cascade load each row. So the four methods through
which the ORM writes are wrapped. Old names are read from the database, because an instance may be stale or deferred.
Locks: the changed rows, no more strongly than the ORM's own statement does, then the keys in order.
"""

import functools
import inspect
import os
from collections.abc import Callable, Iterable
from typing import Any, overload

from django.apps import apps
from django.db import connections, models, router
from django.db.models.deletion import Collector

from .._files.spool import pages
from .._frameworks import hooks
from .._outbox import check_delay
from . import _changes, _direct, _files, _moves, _recent, _uploads
from ._changes import Rows, changing

WEEK_S = 7 * 86400
_ROWS_PER_QUERY = 900  # Older versions of SQLite allow 999 parameters.
_IS_UNCHANGED = {  # These conditions compare bytes, whatever the column's collation is.
    "postgresql": "COALESCE({}::text, '') COLLATE \"C\" = %s",
    "mysql": "CAST(CONVERT(COALESCE({}, '') USING utf8mb4) AS BINARY) = CAST(%s AS BINARY)",
}
_INSERT = inspect.signature(models.QuerySet._insert)


@overload
def register[Model: type](
    model: Model, /, *, fields: Iterable[str] | None = None, delay: float = WEEK_S, storages: Iterable[Any] = ()
) -> Model: ...
@overload
def register[Model: type](
    *, fields: Iterable[str] | None = None, delay: float = WEEK_S, storages: Iterable[Any] = ()
) -> Callable[[Model], Model]: ...
def register(
    model: Any = None, /, *, fields: Iterable[str] | None = None, delay: float = WEEK_S, storages: Iterable[Any] = ()
) -> Any:
    """Has a model's files deleted `delay` seconds after their last reference is gone. It is also a class decorator.

    `fields` names some of its FileFields; the default is all, inherited ones included. If those fields pick their
    storage by row, `storages` lists the ones besides the field's own.
    """
    if model is None:
        return functools.partial(register, fields=fields, delay=delay, storages=storages)
    if model._meta.abstract:
        raise TypeError(f"{model.__name__} is abstract: register the models that inherit from it")
    known = {field.name: field for field in model._meta.concrete_fields if isinstance(field, models.FileField)}
    if isinstance(fields, str):
        fields = [fields]
    names = list(known if fields is None else fields)
    if not names or not known.keys() >= set(names):
        raise ValueError(f"cannot register the fields {names} of {model.__name__}: its FileFields are {list(known)}")
    _install()
    _files.delays.update({known[name]: check_delay(delay) for name in names})
    if others := list(storages):
        _files.picked.update({known[name]: others for name in names})
    if apps.models_ready:  # A library's model is registered in a ready() method, which may run after ours.
        _direct.watch_deletions()
    return model


def enqueue(model: Any, field: str, names: Iterable[str], *, using: str | None = None) -> None:
    """Queues files of a registered field that the ORM did not drop, such as old orphans. Those in use are kept."""
    alias = using or router.db_for_write(model)
    found = model._meta.get_field(field)
    if found not in _files.delays:
        raise ValueError(f"{model.__name__}.{field} is not registered")
    if not _files.has_outbox(alias):
        raise ValueError(f"the database {alias} can have no outbox: use PostgreSQL, MySQL or MariaDB")
    if isinstance(names, str):
        raise TypeError("names must be a list of names, not one string")
    with changing(alias) as changes:
        changes.dropped[found].update(map(os.fspath, names))


@functools.cache
def _install() -> None:
    hooks.wrap(models.QuerySet, _insert=_insert, _update=_save, update=_update)
    hooks.wrap(Collector, delete=_delete)
    _changes.install()
    _uploads.install()
    _recent.install()
    _moves.install()


def _tracked(fields: Iterable[Any], alias: str) -> list[Any]:
    found = [field for field in fields if isinstance(field, models.FileField) and field in _files.delays]
    return found if found and _files.is_ready(alias) else []


def _database_of(queryset: Any) -> str:
    alias: str = queryset._db or router.db_for_write(queryset.model, **queryset._hints)
    return alias


def _lock(model: Any, alias: str, fields: list[Any], **conditions: Any) -> Rows:
    """Bypasses the managers, which may hide rows."""
    return _lock_rows(models.QuerySet(model._meta.concrete_model, using=alias).filter(**conditions), alias, fields)


def _lock_rows(rows: Any, alias: str, fields: list[Any]) -> Rows:
    """PostgreSQL's stronger lock would block the checks of foreign keys."""
    rows = rows.order_by("pk").select_for_update(no_key=connections[alias].features.has_select_for_no_key_update)
    return {row[0]: row[1:] for row in rows.values_list("pk", *(field.name for field in fields))}


def _lock_each(model: Any, alias: str, fields: list[Any], pks: list[Any]) -> Rows:
    rows: Rows = {}
    for page in pages(pks, _ROWS_PER_QUERY):
        rows |= _lock(model, alias, fields, pk__in=page)
    return rows


def _lock_all(queryset: Any, alias: str, fields: list[Any]) -> Rows:
    """Uses a subquery, because FOR UPDATE allows neither outer joins nor DISTINCT."""
    return _lock(queryset.model, alias, fields, pk__in=queryset.using(alias).order_by().values("pk"))


def _name_of(value: Any) -> Any:
    return value if value is None or isinstance(value, str) else str(value)


def _insert(original: Callable[..., Any], queryset: Any, *more: Any, **options: Any) -> Any:
    if not any(isinstance(field, models.FileField) for field in queryset.model._meta.concrete_fields):
        return original(queryset, *more, **options)
    call = _INSERT.bind(queryset, *more, **options).arguments
    alias = call.get("using") or _database_of(queryset)
    objects = call["objs"]
    if not (fields := _tracked(call["fields"], alias)):
        return original(queryset, *more, **options)
    with changing(alias, call.get("raw", False)) as changes:
        replaced = _tracked(call.get("update_fields") or (), alias)
        unique_sets = _unique_sets(queryset.model, call.get("unique_fields")) if replaced else []
        before: Rows = {}
        for unique in unique_sets:
            values = {f"{field.attname}__in": [getattr(row, field.attname) for row in objects] for field in unique}
            before |= _lock(queryset.model, alias, replaced, **values)
        result = original(queryset, *more, **options)
        changes.compare(replaced, before, _lock_each(queryset.model, alias, replaced, list(before)))
        for field in fields:
            changes.added[field].update(getattr(getattr(row, field.attname), "name", None) for row in objects)
    return result


def _unique_sets(model: Any, named: list[Any] | None) -> list[list[Any]]:
    """Lists the sets of fields on which an upsert can meet a row. On MySQL, an upsert names no fields."""
    if named:
        return [named]
    meta = model._meta
    together = [*meta.unique_together, *(constraint.fields for constraint in meta.total_unique_constraints)]
    singles = [[field] for field in meta.concrete_fields if field.unique]
    return singles + [list(map(meta.get_field, names)) for names in together]


def _save(original: Callable[..., Any], queryset: Any, values: list[Any], *more: Any, **options: Any) -> Any:
    alias = _database_of(queryset)
    new = {field: value for field, _, value in values}
    if not (fields := _tracked(new, alias)):
        return original(queryset, values, *more, **options)
    is_computed = any(hasattr(new[field], "resolve_expression") for field in fields)
    db = connections[alias]
    condition = _IS_UNCHANGED.get(db.vendor)
    if condition and not is_computed:
        where = [condition.format(db.ops.quote_name(field.column)) for field in fields]
        unchanged = queryset.extra(where=where, params=[_name_of(new[field]) or "" for field in fields])
        if result := original(unchanged, values, *more, **options):  # The usual save needs only this statement.
            return result
    with changing(alias) as changes:
        if queryset.model._base_manager.auto_created:  # A save then selects its row by the primary key alone.
            before = _lock_rows(queryset, alias, fields)
        else:
            before = _lock_all(queryset, alias, fields)
        result = original(queryset, values, *more, **options)
        if is_computed:
            after = _lock_each(queryset.model, alias, fields, list(before))
        else:
            after = dict.fromkeys(before, tuple(_name_of(new[field]) for field in fields))
        changes.compare(fields, before, after)
    return result


def _update(original: Callable[..., Any], queryset: Any, /, **values: Any) -> Any:
    alias = _database_of(queryset)
    query = queryset.query
    fields = _tracked((field for field in queryset.model._meta.concrete_fields if field.name in values), alias)
    if not fields or query.is_sliced or query.combinator:  # Django refuses to update a slice or a union.
        return original(queryset, **values)
    with changing(alias) as changes:
        before = _lock_all(queryset, alias, fields)
        result = original(queryset, **values)
        changes.compare(fields, before, _lock_each(queryset.model, alias, fields, list(before)))
    return result


def _delete(original: Callable[..., Any], collector: Any) -> Any:
    """A parent's table has its own entry in the collector, unless the parent is kept."""
    alias = collector.using

    def fields_of(model: Any) -> list[Any]:
        return _tracked(model._meta.concrete_model._meta.local_concrete_fields, alias)

    if not any(map(fields_of, [*collector.data, *(queryset.model for queryset in collector.fast_deletes)])):
        return original(collector)
    with changing(alias) as changes:
        for model, instances in collector.data.items():
            if fields := fields_of(model):
                changes.compare(fields, _lock_each(model, alias, fields, [row.pk for row in instances]), {})
        for queryset in collector.fast_deletes:
            if fields := fields_of(queryset.model):
                changes.compare(fields, _lock_all(queryset, alias, fields), {})
        changes.added.clear()
        return original(collector)
