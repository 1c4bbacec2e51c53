"""Finds the transactions of the frameworks that the application has imported. None of them is imported here."""

import contextlib
import importlib
import sys
import threading
from collections.abc import Callable, Iterator
from types import ModuleType
from typing import TYPE_CHECKING, Any

from .._attempt import managed as _managed
from .._attempt.ledger import Transaction
from .._db import sql as _sql
from . import django as _django
from . import sqlalchemy as _sqlalchemy

if TYPE_CHECKING:
    from .._lease import Lease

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


def join(lease: "Lease", connection: Any) -> Transaction | None:
    """The managed transaction of a connection. None if the application ends it itself, or it is a test's."""
    for framework in present():
        if framework.is_connection(connection):
            transaction: Transaction | None = framework.join(lease, connection)
            return transaction
    driver = _sql.driver_of(connection)
    return _managed.join(driver, lease, "transaction()") if _managed.joined(driver) else None


def join_open(lease: "Lease") -> None:
    """Joins the transactions that enclose the lease's ending."""
    for framework in present():
        framework.join_open(lease)


@contextlib.contextmanager
def handling() -> Iterator[None]:
    """Encloses a handler, as a request encloses a view."""
    if _django in present():
        _django.drop_unusable()
    try:
        yield
    finally:
        if _django in present():
            _django.return_pooled()


async def before_coroutine() -> None:
    """Django runs a coroutine's queries on a thread that they all share."""
    if _django in present():
        await importlib.import_module("asgiref.sync").sync_to_async(_django.drop_unusable)()


async def join_async_sessions(lease: "Lease") -> None:
    if _sqlalchemy in present():
        await _sqlalchemy.join_async_sessions(lease)


def savepoints(lease: "Lease") -> list[Callable[[], None]]:
    return _django.savepoints(lease) if _django in present() else []
