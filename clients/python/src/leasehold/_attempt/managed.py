"""Transactions whose commit this package sees. A handle is the object that commits: a framework's or a driver's."""

import contextlib
import functools
import os
import re
import weakref
from collections.abc import Callable, Iterator, MutableMapping
from contextvars import ContextVar
from typing import TYPE_CHECKING, Any

from .. import _async
from .._db import sql as _sql
from .._errors import LeaseError
from .ledger import Outcome, Transaction

if TYPE_CHECKING:
    from .._lease import Lease

_COMMENTS = r"(?:\s|--[^\n]*\n|/\*(?:[^*]|\*(?!/))*\*/)*"
_READ = re.compile(_COMMENTS + r"(?:\(|select\b|with\b)", re.IGNORECASE)
_WRITE = re.compile(
    _COMMENTS + r"(?:insert|update|delete|merge|replace|truncate|call|with\b.*[()]\s*(?:insert|update|delete|merge))\b",
    re.IGNORECASE | re.DOTALL,
)
_SCRIPT = re.compile(_COMMENTS + r"(?:do|copy|load|execute)\b", re.IGNORECASE)
_COMMITS = re.compile(_COMMENTS + r"(?:call|truncate)\b", re.IGNORECASE)
_DEFINITION = re.compile(_COMMENTS + r"(?:create|alter|drop|rename|refresh)\b", re.IGNORECASE)
_FUNCTION = re.compile(
    _COMMENTS + r"select\s+(?:\*\s+from\s+)?"
    r"(?!(?:count|sum|min|max|avg|coalesce|exists|distinct|now|version|database|uuid|nextval|last_insert_id"
    r'|row_count|found_rows|set_config|get_lock|release_lock|pg_\w+)\b)[\w."`]+\s*\(',
    re.IGNORECASE,
)
_FROM = re.compile(r"\bfrom\b(?!\s+dual\b)", re.IGNORECASE)

_scope: ContextVar[tuple["Lease", ...]] = ContextVar("leasehold", default=())
_joined: weakref.WeakKeyDictionary[Any, dict["Lease", Transaction]] = weakref.WeakKeyDictionary()
_joined_strongly: dict[Any, dict["Lease", Transaction]] = {}  # sqlite3's connections allow no weak reference

test_connections: list[object] = []
"""Those in a test's transaction, which never commits. Their outermost savepoints count as transactions."""


def enter(lease: "Lease") -> None:
    """Until `leave`, the transactions of this thread or task are the lease's work."""
    lease._is_in_scope = True
    _scope.set((*_scope.get(), lease))


def leave(lease: "Lease") -> None:
    lease._is_in_scope = False  # for the tasks that have copied the context
    _scope.set(tuple(other for other in _scope.get() if other is not lease))


def leases() -> list["Lease"]:
    return [lease for lease in _scope.get() if lease._is_in_scope and lease._is_here and not lease._is_ending]


def _before_fork() -> None:
    for lease in leases():
        with contextlib.suppress(LeaseError):  # it is lost, which the work learns at its next check
            lease._hand_out()


os.register_at_fork(before=_before_fork)


def wrap(owner: type, **wrappers: Callable[..., Any]) -> None:
    """Replaces the named methods. A wrapper gets the original as its first argument."""

    def around(original: Callable[..., Any], wrapper: Callable[..., Any]) -> Callable[..., Any]:
        return functools.wraps(original)(lambda *arguments, **options: wrapper(original, *arguments, **options))

    for name, wrapper in wrappers.items():
        setattr(owner, name, around(getattr(owner, name), wrapper))


def is_write(statement: object) -> bool:
    return not isinstance(statement, str) or bool(_WRITE.match(statement))


def is_read(statement: object) -> bool:
    """Unlike SET TRANSACTION, it may follow a query of this package."""
    return isinstance(statement, str) and bool(_READ.match(statement))


def _registry(handle: object) -> MutableMapping[Any, dict["Lease", Transaction]]:
    return _joined if type(handle).__weakrefoffset__ else _joined_strongly


def join(handle: object, lease: "Lease", name: str) -> Transaction:
    transactions = _registry(handle).setdefault(handle, {})
    if lease not in transactions:
        transactions[lease] = Transaction(lease, name)
    return transactions[lease]


def joined(handle: object) -> dict["Lease", Transaction]:
    return _registry(handle).get(handle, {})


def is_aborted(handle: object) -> bool:
    return any(transaction.is_aborted for transaction in joined(handle).values())


def note_error(handle: object, error: BaseException) -> None:
    for transaction in joined(handle).values():
        transaction.is_aborted |= _sql.has_rolled_back(error)


@contextlib.contextmanager
def autocommitting() -> Iterator[None]:
    """Encloses a write that commits by itself."""
    with contextlib.ExitStack() as held:
        for lease in leases():
            lease._check_write()
            held.enter_context(lease._committing(None, True))
            lease._check_write()
            lease._ledger.has_output = True
        yield


@contextlib.contextmanager
def in_autocommit(statement: object, driver: Any) -> Iterator[None]:
    """Encloses any statement that commits by itself."""
    is_function = _FUNCTION.match(text := str(statement))
    is_call = is_function and (_sql.dialect(driver) == _sql.POSTGRESQL or not _FROM.search(text))
    if is_write(statement) or _SCRIPT.match(text) or is_call:
        with autocommitting():
            yield
        return
    if _DEFINITION.match(text):
        with autocommitting():  # not held: the statement may wait for the locks of the check
            pass
    elif is_function:  # nearly always a read, and on MySQL a check would read all pinned rows
        for lease in leases():
            lease._hand_out()
    yield


def in_transaction(statement: object, driver: Any) -> contextlib.AbstractContextManager[None]:
    """Encloses any other statement. On MySQL, a procedure or DDL can commit the open transaction."""
    text = str(statement)
    may_commit = _sql.dialect(driver) == _sql.MYSQL and (_COMMITS.match(text) or _DEFINITION.match(text))
    return in_autocommit(statement, driver) if may_commit else contextlib.nullcontext()


def commit(handle: object, driver: Any, do_commit: Callable[[], object], do_rollback: Callable[[], object]) -> None:
    outcome = Outcome.RAISED
    try:
        with contextlib.ExitStack() as held:
            try:
                for transaction in joined(handle).values():
                    transaction.before_commit(driver, held)
            except BaseException:
                with contextlib.suppress(Exception):  # a broken connection has rolled back
                    do_rollback()
                raise
            try:
                do_commit()
            except BaseException as error:
                for lease in joined(handle):
                    lease._ledger.has_output |= not _sql.is_refusal(error)
                raise
            outcome = Outcome.COMMITTED
    finally:
        end(handle, outcome)


def rolled_back(handle: object) -> None:
    if joined(handle):
        end(handle, Outcome.RAISED if _async.is_handling_exception() else Outcome.DISCARDED)


def end(handle: object, outcome: Outcome) -> None:
    with contextlib.ExitStack() as stack:  # every lease learns of it, whichever raises
        for lease, transaction in _registry(handle).pop(handle, {}).items():
            stack.callback(lease._ledger.end, transaction, outcome)
