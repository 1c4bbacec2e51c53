"""Transactions whose commit this package sees. A handle is the object that commits: a framework's or a driver's."""

import contextlib
import functools
import re
import sys
import weakref
from collections.abc import Callable, Iterator
from contextvars import ContextVar
from typing import TYPE_CHECKING, Any

from . import _sql
from ._ledger import Outcome, Transaction

if TYPE_CHECKING:
    from ._lease import Lease

_WRITE = re.compile(
    r"(?:\s|--[^\n]*\n|/\*(?:[^*]|\*(?!/))*\*/)*"
    r"(?:insert|update|delete|merge|replace|truncate|call|with\b.*[()]\s*(?:insert|update|delete|merge))\b",
    re.IGNORECASE | re.DOTALL,
)

_scope: ContextVar[tuple["Lease", ...]] = ContextVar("leasehold", default=())
_joined: weakref.WeakKeyDictionary[Any, dict["Lease", Transaction]] = weakref.WeakKeyDictionary()


def enter(lease: "Lease") -> None:
    """Until `leave`, the transactions of this thread or task are the lease's work."""
    lease._is_in_scope = True
    _scope.set((*_scope.get(), lease))


def leave(lease: "Lease") -> None:
    lease._is_in_scope = False  # for the tasks that have copied the context
    _scope.set(tuple(other for other in _scope.get() if other is not lease))


def leases() -> list["Lease"]:
    return [lease for lease in _scope.get() if lease._is_in_scope and lease._is_here and not lease._is_ending]


def wrap(owner: type, **wrappers: Callable[..., Any]) -> None:
    """Replaces the named methods. A wrapper gets the original as its first argument."""

    def around(original: Callable[..., Any], wrapper: Callable[..., Any]) -> Callable[..., Any]:
        return functools.wraps(original)(lambda *arguments, **options: wrapper(original, *arguments, **options))

    for name, wrapper in wrappers.items():
        setattr(owner, name, around(getattr(owner, name), wrapper))


def is_write(statement: object) -> bool:
    return not isinstance(statement, str) or bool(_WRITE.match(statement))


def join(handle: object, lease: "Lease", name: str) -> Transaction:
    transactions = _joined.setdefault(handle, {})
    if lease not in transactions:
        transactions[lease] = Transaction(lease, name)
    return transactions[lease]


def joined(handle: object) -> dict["Lease", Transaction]:
    return _joined.get(handle, {})


def before_autocommit() -> None:
    """Comes before a write that commits by itself."""
    for lease in leases():
        lease.check()
        lease._ledger.has_output = True


def commit(handle: object, driver: Any, do_commit: Callable[[], object], do_rollback: Callable[[], object]) -> None:
    try:
        for transaction in joined(handle).values():
            transaction.before_commit(driver)
    except BaseException:
        with contextlib.suppress(Exception):  # a broken connection has rolled back
            do_rollback()
        end(handle, Outcome.RAISED)
        raise
    try:
        do_commit()
    except BaseException as error:
        for lease in joined(handle):
            lease._ledger.has_output |= not _sql.is_refusal(error)
        end(handle, Outcome.RAISED)
        raise
    end(handle, Outcome.COMMITTED)


def rolled_back(handle: object) -> None:
    end(handle, Outcome.DISCARDED if sys.exc_info()[1] is None else Outcome.RAISED)


def end(handle: object, outcome: Outcome) -> None:
    with contextlib.ExitStack() as stack:  # every lease learns of it, whichever raises
        for lease, transaction in _joined.pop(handle, {}).items():
            stack.callback(lease._ledger.end, transaction, outcome)


@contextlib.contextmanager
def transaction(lease: "Lease", driver: Any) -> Iterator[None]:
    """See `Lease.transaction`."""
    is_autocommit = getattr(driver, "autocommit", False) is True
    if joined(driver) or (is_autocommit and _sql.status(driver) in (_sql.OPEN, _sql.ABORTED)):
        raise ValueError("the connection is already in a transaction block, so this one could not commit")

    def ending(verb: str) -> Callable[[], object]:
        return (lambda: _sql.execute(driver, verb)) if is_autocommit else getattr(driver, verb)

    lease.check()
    if is_autocommit:
        _sql.execute(driver, "begin")
    for one in dict.fromkeys([*leases(), lease]):
        join(driver, one, "transaction()").has_written = True
    try:
        yield
    except BaseException:
        with contextlib.suppress(Exception):  # a broken connection has rolled back
            ending("rollback")()
        end(driver, Outcome.RAISED)
        raise
    commit(driver, driver, ending("commit"), ending("rollback"))
