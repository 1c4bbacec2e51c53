"""Reads any number of rows in bounded memory."""

import contextlib
import importlib
import secrets
from collections.abc import Generator, Sequence
from typing import Any

from . import sql

_ROWS_PER_FETCH = 1000


def stream(connection: sql.Connection, query: str, parameters: Sequence[object] = ()) -> Generator[tuple[Any, ...]]:
    """The connection can do nothing else until the generator has ended or is closed."""
    driver = sql.driver_of(connection)
    if sql.dialect(driver) == sql.POSTGRESQL:
        name = f"leasehold_{secrets.token_hex(4)}"
        sql.rows(connection, f"DECLARE {name} NO SCROLL CURSOR WITH HOLD FOR {query}", parameters)
        try:
            while rows := sql.rows(connection, f"FETCH {_ROWS_PER_FETCH} FROM {name}"):
                yield from rows
        finally:
            sql.quietly(lambda: sql.rows(connection, f"CLOSE {name}"))
        return
    module = next((name for name in ("pymysql", "MySQLdb") if sql.is_from(driver, name)), None)
    unbuffered = [importlib.import_module(f"{module}.cursors").SSCursor] if module else []
    if parameters and sql.is_from(driver, "sqlite3"):
        query %= ("?",) * len(parameters)
    with contextlib.closing(driver.cursor(*unbuffered)) as cursor:
        cursor.execute(query, *[parameters] if parameters else [])
        while rows := cursor.fetchmany(_ROWS_PER_FETCH):
            yield from map(sql.values_of, rows)
