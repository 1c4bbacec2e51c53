"""Statements and commits that this package sees. Each is reported to the attempts whose work it is."""

import contextlib
import functools
import os
import weakref
from collections.abc import Callable, Iterator, MutableMapping
from contextvars import ContextVar
from typing import Any

from .. import _async, _backend
from .._db import sql
from .._db.sources import sources_of
from .._db.statements import Kind, Statement, may_commit, tables_updated_by, targets_of
from .._errors import LeaseError
from .attempt import Attempt, Phase
from .checks import Hold, Moment, Route, chunk_scope
from .ledger import Event, Fact, Outcome, Transaction

_scope: ContextVar[tuple[Attempt, ...]] = ContextVar("leasehold", default=())
_entered: weakref.WeakSet[Attempt] = weakref.WeakSet()  # a task that has copied the context outlives the block
_joined: weakref.WeakKeyDictionary[Any, dict[Attempt, Transaction]] = weakref.WeakKeyDictionary()
_joined_strongly: dict[Any, dict[Attempt, Transaction]] = {}  # sqlite3's connections allow no weak reference
_queried: weakref.WeakKeyDictionary[Any, set[Attempt]] = weakref.WeakKeyDictionary()  # in a handle's transaction
_moved: weakref.WeakSet[Any] = weakref.WeakSet()  # the handles whose last statement may have changed their schema


def enter(attempt: Attempt) -> None:
    """Until `leave`, the transactions of this thread or task are the attempt's work."""
    _entered.add(attempt)
    _scope.set((*_scope.get(), attempt))


def leave(attempt: Attempt) -> None:
    _entered.discard(attempt)
    _scope.set(tuple(other for other in _scope.get() if other is not attempt))


@contextlib.contextmanager
def including(attempt: Attempt) -> Iterator[None]:
    """Like `enter` and `leave`, for an attempt that several threads work for."""
    _entered.add(attempt)
    token = _scope.set((*_scope.get(), attempt))
    try:
        yield
    finally:
        _scope.reset(token)


def current() -> list[Attempt]:
    return [one for one in _scope.get() if one in _entered and one.is_here and one.phase < Phase.REPORTING]


def _before_fork() -> None:
    for attempt in current():
        with contextlib.suppress(LeaseError):  # it is lost, which the work learns at its next check
            attempt.hand_out()


os.register_at_fork(before=_before_fork)


def _registry(handle: object) -> MutableMapping[Any, dict[Attempt, Transaction]]:
    return _joined if type(handle).__weakrefoffset__ else _joined_strongly


def join(route: Route, attempt: Attempt) -> Transaction:
    transactions = _registry(route.handle).setdefault(route.handle, {})
    if attempt not in transactions:
        transactions[attempt] = attempt.ledger.begin(route.name)
        if scope := chunk_scope.get():
            scope.others[route.handle] = lambda: any(one.has_written for one in joined(route.handle).values())
    return transactions[attempt]


def joined(handle: object) -> dict[Attempt, Transaction]:
    return _registry(handle).get(handle, {})


def is_aborted(handle: object) -> bool:
    return any(Event.ABORTED in transaction.events for transaction in joined(handle).values())


def note_error(handle: object, error: BaseException) -> None:
    for transaction in joined(handle).values():
        transaction.events |= {Event.FAILED, Event.ABORTED} if sql.has_rolled_back(error) else {Event.FAILED}
    if sql.sqlstate(error) == "LE101":
        for attempt in {*current(), *joined(handle)}:
            attempt.ledger.facts.add(Fact.REFUSED)


def before_query(route: Route, attempt: Attempt) -> None:
    """Comes before each query of a framework's transaction."""
    if attempt.basis.has_pin and attempt not in (queried := _queried.setdefault(route.handle, set())):
        queried.add(attempt)
        if attempt.before_query(route):
            join(route, attempt)


@contextlib.contextmanager
def executing(route: Route, statement: Statement, is_autocommit: bool) -> Iterator[None]:
    """Encloses a statement that goes through a framework."""
    try:
        if statement.is_query and not statement.moves and route.handle in _moved:
            _moved.discard(route.handle)
            for attempt in current():
                with attempt.refusing():
                    attempt.basis.check_names(route)
        if statement.moves:
            _moved.add(route.handle)
        _tell_job(route, statement)
        is_open = sql.status(route.driver) in (sql.OPEN, sql.ABORTED)
        enclosure: contextlib.AbstractContextManager[None]
        if statement.kind is Kind.COMMIT and (is_open or not is_autocommit):
            enclosure = _committing_by_text(route)
        elif is_autocommit or sql.has_left_transaction(route.driver):
            enclosure = _in_autocommit(route, statement)
        else:
            enclosure = _in_transaction(route, statement)
        with enclosure:
            if Kind.READ < statement.kind < Kind.COMMIT and not statement.runs_alone:
                _backend.current.before_write(route.driver)
            yield
    except Exception as error:
        note_error(route.handle, error)
        raise


_sources_of = functools.lru_cache(sources_of)


def _tell_job(route: Route, statement: Statement) -> None:
    if (scope := chunk_scope.get()) and route.handle is scope.handle:
        if sql.dialect(route.driver) == sql.MYSQL:
            if statement.kind is not Kind.READ:
                scope.targets.update(targets_of(statement.text))
            if "select" in statement.text.lower():  # This spares a long INSERT the search.
                scope.sources.update(_sources_of(statement.text))
    elif statement.kind < Kind.WRITE:
        for attempt in current():
            if attempt.before_read:
                attempt.before_read(route, statement.text)
    elif scope and statement.kind is Kind.WRITE:
        scope.updated_apart.update(tables_updated_by(statement))


@contextlib.contextmanager
def _in_transaction(route: Route, statement: Statement) -> Iterator[None]:
    for attempt in current() if statement.is_query else ():
        before_query(route, attempt)
    is_commit = statement.kind >= Kind.CALL and sql.dialect(route.driver) == sql.MYSQL
    with _writing(route, _hold_beside(statement)) if is_commit else contextlib.nullcontext():
        yield
    if statement.kind >= Kind.WRITE and not (statement.runs_alone and sql.dialect(route.driver) != sql.MYSQL):
        for attempt in current():
            join(route, attempt).events.add(Event.WROTE)


def _in_autocommit(route: Route, statement: Statement) -> contextlib.AbstractContextManager[None]:
    """A second connection is the last resort, because a pooler such as PgBouncer may have none left."""
    dialect, status = sql.dialect(route.driver), sql.status(route.driver)
    if statement.kind is Kind.READ or (dialect is None and statement.kind is Kind.OTHER and statement.runs_alone):
        return contextlib.nullcontext()
    if dialect != sql.POSTGRESQL:  # on MySQL a BEGIN would end LOCK TABLES, and a COMMIT would drop unread results
        return _writing(route, _hold_beside(statement))
    is_in_test = not (sql.is_autocommit(route.driver) or sql.has_left_transaction(route.driver))
    if status == sql.OPEN and not is_in_test:  # after the work's own BEGIN
        return _writing(route, Hold.HERE, Moment.TRANSACTION)
    if not any(attempt.basis.has_checks for attempt in current()):
        return _writing(route, Hold.HERE)
    if is_in_test or status != sql.IDLE or may_commit(statement, route.driver):
        return _writing(route, _hold_beside(statement))
    return _writing(route, Hold.HERE) if statement.runs_alone else _in_own_transaction(route, statement)


def _hold_beside(statement: Statement) -> Hold:
    return Hold.VERDICT if statement.kind is Kind.OTHER else Hold.BESIDE


@contextlib.contextmanager
def _writing(route: Route, hold: Hold, moment: Moment = Moment.STATEMENT) -> Iterator[None]:
    with contextlib.ExitStack() as held:
        for attempt in dict.fromkeys([*current(), *joined(route.handle)]):
            held.enter_context(attempt.writing(route, hold, moment))
        yield


@contextlib.contextmanager
def _in_own_transaction(route: Route, statement: Statement) -> Iterator[None]:
    """The checks follow the statement, so they see whatever it has read."""
    for attempt in current():
        attempt.check_write()
    sql.rows(route.driver, "BEGIN")
    try:
        for attempt in current() if statement.is_query else ():
            attempt.before_query(route)
        yield
        with _writing(route, Hold.HERE):
            sql.rows(route.driver, "COMMIT")
    except BaseException:
        sql.quietly(lambda: sql.rows(route.driver, "ROLLBACK"))
        raise


@contextlib.contextmanager
def _committing_by_text(route: Route) -> Iterator[None]:
    for attempt in current():
        join(route, attempt).events.add(Event.WROTE)  # other statements may precede the COMMIT in the text
    with committing(route, lambda: sql.rows(route.driver, "ROLLBACK")):
        for attempt in joined(route.handle):
            attempt.ledger.facts.add(Fact.OUTPUT)  # or follow it, and fail
        yield


@contextlib.contextmanager
def committing(route: Route, roll_back: Callable[[], object]) -> Iterator[None]:
    """Encloses a commit, or rolls back and raises. The transaction may have written unseen, on the driver's cursor."""
    for attempt in current():
        join(route, attempt)
    outcome = Outcome.RAISED
    try:
        with contextlib.ExitStack() as held:
            try:
                for attempt, transaction in joined(route.handle).items():
                    held.enter_context(attempt.committing(transaction, route))
            except BaseException:
                sql.quietly(roll_back)
                raise
            try:
                yield
            except BaseException as error:
                note_error(route.handle, error)
                for attempt in () if sql.is_refusal(error) else joined(route.handle):
                    attempt.ledger.facts.add(Fact.OUTPUT)
                raise
            outcome = Outcome.COMMITTED
    finally:
        end(route.handle, outcome)


def rolled_back(handle: object) -> None:
    end(handle, Outcome.RAISED if joined(handle) and _async.is_handling_exception() else Outcome.DISCARDED)


def end(handle: object, outcome: Outcome) -> None:
    if handle in _queried:
        del _queried[handle]
    with contextlib.ExitStack() as stack:  # every attempt learns of it, whichever raises
        for attempt, transaction in _registry(handle).pop(handle, {}).items():
            stack.callback(attempt.ledger.end, transaction, outcome)
