"""Puts the pieces of clients/approval/queries.sql together, and runs them in the driver's open transaction."""

import re
from collections.abc import Callable, Iterator
from typing import Any

from .._basis import digest
from .._db import sql
from .._job.sealing.sealed_rows import Query
from . import page_rules
from .rule import select

Values = Callable[[str], Query | None]
"""Returns the client's own value for a hole, if it has one."""


def read(driver: Any, name: str, facts: set[str], values: Values) -> list[list[Any]]:
    return [list(map(sql.text_of, row)) for row in sql.rows(driver, *_build(driver, name, facts, values))]


def stream(driver: Any, name: str, facts: set[str], values: Values) -> Iterator[list[Any]]:
    """Holds only a few rows at a time. The driver can run no other statement meanwhile."""
    text, parameters = _build(driver, name, facts, values)
    is_postgresql = sql.dialect(driver) == sql.POSTGRESQL
    for row in _fetch(driver, text, parameters) if is_postgresql else digest._stream(driver, text, parameters):
        yield list(map(sql.text_of, row))


def _fetch(driver: Any, text: str, parameters: list[object]) -> Iterator[tuple[Any, ...]]:
    sql.rows(driver, f"DECLARE leasehold_page NO SCROLL CURSOR FOR {text}", parameters)
    while rows := sql.rows(driver, f"FETCH {digest.FETCH_ROWS} FROM leasehold_page"):
        yield from rows
    sql.rows(driver, "CLOSE leasehold_page")


def _build(driver: Any, name: str, facts: set[str], values: Values) -> Query:
    server = (sql.dialect(driver) or "sqlite").lower()
    if server == "sqlite":
        driver.create_function("REGEXP_REPLACE", 3, lambda text, old, new: text and re.sub(old, new, text))
    pieces = {rule.name: rule.text for rule in reversed(select(page_rules.QUERIES, facts | {server, name}))}
    if sql.mark_of(driver) == "%s":
        pieces = {its_name: text.replace("%", "%%") for its_name, text in pieces.items()}
    parameters: list[object] = []

    def fill(hole: re.Match[str]) -> str:
        if value := values(hole[1]):
            parameters.extend(value[1])
            return value[0]
        return re.sub(r"\{(\w+)\}", fill, pieces[hole[1]])

    return re.sub(r"\{(\w+)\}", fill, pieces[name]), parameters
