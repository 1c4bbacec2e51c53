"""Finds the transactions of the frameworks that the application has imported. None of them is imported here."""

import contextlib
import importlib
import sys
import threading
from collections.abc import Callable, Iterator
from types import ModuleType
from typing import Any

from .._attempt import block, managed
from .._attempt.attempt import Attempt
from .._attempt.checks import Route
from .._db import sql
from . import django as _django
from . import sqlalchemy as _sqlalchemy

_lock = threading.Lock()
_installed: set[ModuleType] = set()


def present() -> list[ModuleType]:
    """Those that are in use, with their hooks installed."""
    found = [framework for framework in (_django, _sqlalchemy) if framework.MODULE in sys.modules]
    if not _installed.issuperset(found):
        with _lock:
            for framework in set(found) - _installed:
                framework.install()
                _installed.add(framework)
    return found


def owns(connection: object) -> bool:
    return any(framework.is_connection(connection) for framework in present())


def route_of(connection: Any) -> Route | None:
    """That of a connection's managed transaction. None if the application ends it itself, or it is a test's."""
    for framework in present():
        if framework.is_connection(connection):
            route: Route | None = framework.route_of(connection)
            return route
    driver = sql.driver_of(connection)
    return block.route_of(driver) if managed.joined(driver) else None


def default_database() -> str | None:
    """The one that a Django application means if it names none."""
    return _django.default_alias() if _django in present() else None


def is_in_transaction(db: Any) -> bool:
    """Whether a Django connection is in one of the application's own."""
    return _django.is_in_transaction(db)


def drop_unusable() -> None:
    if _django in present():
        _django.drop_unusable()


def leave_read_only(engine: Any, error: BaseException) -> None:
    """For a statement that has gone to the driver of a SQLAlchemy engine directly."""
    _sqlalchemy.leave_read_only(getattr(engine, "sync_engine", engine), error)


def join_open(attempt: Attempt) -> None:
    """Joins the transactions that enclose the attempt's ending."""
    for framework in present():
        framework.join_open(attempt)


@contextlib.contextmanager
def handling() -> Iterator[None]:
    """Encloses a handler, as a request encloses a view."""
    drop_unusable()
    try:
        yield
    finally:
        if _django in present():
            _django.close(only_pooled=True)


def close_connections() -> None:
    """Those that the frameworks keep for this thread, which is about to end."""
    if _django in present():
        _django.close(only_pooled=False)


async def before_coroutine() -> None:
    """Django runs a coroutine's queries on a thread that they all share."""
    if _django in present():
        await importlib.import_module("asgiref.sync").sync_to_async(_django.drop_unusable)()


async def join_async_sessions(attempt: Attempt) -> None:
    if _sqlalchemy in present():
        await _sqlalchemy.join_async_sessions(attempt)


def savepoints(attempt: Attempt) -> list[Callable[[], None]]:
    return _django.savepoints(attempt) if _django in present() else []
