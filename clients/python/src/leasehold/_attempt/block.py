"""The transaction block for a driver's own connection. See `Lease.transaction`."""

import contextlib
import functools
from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING, Any

from .._db import sql as _sql
from . import managed as _managed
from .ledger import Outcome

if TYPE_CHECKING:
    from .._lease import Lease

_MARK = "SAVEPOINT leasehold"


def is_in_test(driver: Any) -> bool:
    return getattr(driver, "connection", driver) in _managed.test_connections


@contextlib.contextmanager
def transaction(lease: "Lease", driver: Any) -> Iterator[None]:
    is_test = is_in_test(driver)
    is_autocommit = _sql.is_autocommit(driver) and not is_test
    if _managed.joined(driver) or (is_autocommit and _sql.status(driver) in (_sql.OPEN, _sql.ABORTED)):
        raise ValueError("the connection is already in a transaction block, so this one could not commit")
    lease._check_write()
    with contextlib.ExitStack() as restoring:
        is_mysql = _sql.dialect(driver) == _sql.MYSQL
        if is_test:
            commit, rollback = (
                _statement(driver, f"RELEASE {_MARK}_test"),
                _statement(driver, f"ROLLBACK TO {_MARK}_test"),
            )
            _sql.rows(driver, f"{_MARK}_test")
        elif is_autocommit and not is_mysql:
            commit, rollback = _statement(driver, "COMMIT"), _statement(driver, "ROLLBACK")
            _sql.rows(driver, "BEGIN")
        else:
            commit, rollback = driver.commit, driver.rollback
        if is_autocommit and is_mysql:  # after a deadlock, the statements that follow a BEGIN would commit
            _sql.set_autocommit(driver, False)
            restoring.callback(_quietly, lambda: _sql.set_autocommit(driver, True))
        try:
            for one in dict.fromkeys([*_managed.leases(), lease]):
                joined = _managed.join(driver, one, "transaction()")
                joined.has_written = True
                one._ledger.has_output |= not one._is_transactional  # the driver's other statements are not seen
                joined.before_write(driver)
            if is_mysql:
                _sql.rows(driver, _MARK)
            yield
            if is_mysql and not _has_mark(driver):
                joined.is_aborted = lease._ledger.has_output = True  # DDL commits, and a deadlock rolls back
        except BaseException:
            _quietly(rollback)
            _managed.end(driver, Outcome.RAISED)
            raise
        _managed.commit(driver, driver, commit, rollback)


def _statement(driver: Any, text: str) -> Callable[[], object]:
    return functools.partial(_sql.rows, driver, text)


def _quietly(call: Callable[[], object]) -> None:
    with contextlib.suppress(Exception):  # a broken connection has rolled back
        call()


def _has_mark(driver: Any) -> bool:
    """Whether the transaction is still the one that the block began."""
    try:
        _sql.rows(driver, f"RELEASE {_MARK}")
    except Exception as error:
        if _sql.number_of(error) != 1305:
            raise
        return False
    return True
