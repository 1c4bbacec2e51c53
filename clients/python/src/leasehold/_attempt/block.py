"""The transaction block for a driver's own connection. See `Lease.transaction`."""

import contextlib
import functools
from collections.abc import Callable, Iterator
from typing import Any

from .. import _backend
from .._db import sql
from . import managed
from .attempt import Attempt
from .checks import Route
from .ledger import Event, Fact, Outcome

_MARK = "SAVEPOINT leasehold"


def is_in_test(driver: Any) -> bool:
    return getattr(driver, "connection", driver) in _backend.current.enclosed


def route_of(driver: Any) -> Route:
    return Route(driver, driver, "transaction()", sql.text_of(getattr(driver, "db", None)))


@contextlib.contextmanager
def transaction(attempt: Attempt, driver: Any) -> Iterator[None]:
    is_test, is_mysql, route = is_in_test(driver), sql.dialect(driver) == sql.MYSQL, route_of(driver)
    is_autocommit = sql.is_autocommit(driver) and not is_test
    if managed.joined(driver) or (is_autocommit and sql.status(driver) in (sql.OPEN, sql.ABORTED)):
        raise ValueError("the connection is already in a transaction block, so this one could not commit")
    attempt.check_write()

    def send(text: str) -> Callable[[], object]:
        return functools.partial(sql.rows, driver, text)

    with contextlib.ExitStack() as restoring:
        if is_test:
            commit, rollback = send(f"RELEASE {_MARK}_test"), send(f"ROLLBACK TO {_MARK}_test")
            sql.rows(driver, f"{_MARK}_test")
        elif is_autocommit and not is_mysql:
            commit, rollback = send("COMMIT"), send("ROLLBACK")
            sql.rows(driver, "BEGIN")
        else:
            commit, rollback = driver.commit, driver.rollback
        if is_autocommit and is_mysql:  # after a deadlock, the statements that follow a BEGIN would commit
            sql.set_autocommit(driver, False)
            restoring.callback(sql.quietly, lambda: sql.set_autocommit(driver, True))
        try:
            for one in dict.fromkeys([*managed.current(), attempt]):
                managed.join(route, one).events.add(Event.WROTE)
                if Fact.TRANSACTIONAL not in one.ledger.facts:  # the driver's other statements are not seen
                    one.ledger.facts.add(Fact.OUTPUT)
                one.before_query(route)
            if is_mysql:
                sql.rows(driver, _MARK)
            _backend.current.before_write(driver)
            yield
            if is_mysql and not _has_mark(driver):  # DDL commits, and a deadlock rolls back
                managed.join(route, attempt).events.add(Event.ABORTED)
                attempt.ledger.facts.add(Fact.OUTPUT)
        except BaseException as error:
            sql.quietly(rollback)
            managed.note_error(driver, error)
            managed.end(driver, Outcome.RAISED)
            raise
        with managed.committing(route, rollback):
            commit()


def _has_mark(driver: Any) -> bool:
    """Whether the transaction is still the one that the block began."""
    try:
        sql.rows(driver, f"RELEASE {_MARK}")
    except Exception as error:
        if sql.number_of(error) != 1305:
            raise
        return False
    return True
