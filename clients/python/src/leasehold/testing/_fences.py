"""The kit pins nothing, so it marks the work's sessions. A fenced table then takes any fence from them."""

import contextlib
from collections.abc import Iterator
from typing import Any

from .._attempt import block, managed
from .._attempt.attempt import Attempt
from .._attempt.checks import Route
from .._db import sql
from .._db.statements import Kind, Statement

_MARKS = {sql.POSTGRESQL: "SET lease.test_kit = on", sql.MYSQL: "SET @lease_guard_test_kit = 1"}
_executing, _transaction = managed.executing, block.transaction


def admit(driver: Any) -> None:
    """Repeat it for each write, because PostgreSQL takes the mark back with a rollback."""
    if (dialect := sql.dialect(driver)) and not sql.is_aborted(driver):
        sql.rows(driver, _MARKS[dialect])


@contextlib.contextmanager
def executing(route: Route, statement: Statement, is_autocommit: bool) -> Iterator[None]:
    with _executing(route, statement, is_autocommit):
        if Kind.READ < statement.kind < Kind.COMMIT and not statement.runs_alone:
            admit(route.driver)
        yield


@contextlib.contextmanager
def transaction(attempt: Attempt, driver: Any) -> Iterator[None]:
    with _transaction(attempt, driver):
        admit(driver)
        yield
