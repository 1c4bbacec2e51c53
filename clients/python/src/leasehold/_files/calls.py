"""Calls the application's functions and its database from a worker's thread. Both may be made for asyncio."""

import asyncio
import contextlib
import inspect
from collections.abc import AsyncIterator, Callable, Iterator
from typing import Any, Protocol

from .. import _async, _frameworks
from .._db import sql
from .._db.database import Source
from .._item import is_undone

Loop = asyncio.AbstractEventLoop | None


class Query(Protocol):
    """Calls a function with a blocking connection to the application's database, in a transaction of its own."""

    def __call__[T](self, function: Callable[[sql.Connection], T], /) -> T: ...


def result_of(returned: Any, loop: Loop) -> Any:
    """Waits for the result if the function has returned an awaitable."""
    if inspect.isawaitable(returned):
        return _async.on_loop(loop or _async.own_loop(), lambda: returned)
    return returned


def require_done(function_name: str, returned: object, loop: Loop) -> None:
    """Refuses a generator or a future, whose work might never happen."""
    result = result_of(returned, loop)
    if inspect.isgenerator(result) or (not isinstance(result, Iterator) and is_undone(result)):
        raise TypeError(f"{function_name} must do its work before it returns, not return a {type(result).__name__}")


@contextlib.contextmanager
def transaction_on_loop(database: Source, loop: asyncio.AbstractEventLoop) -> Iterator[sql.Connection]:
    block = _async_transaction(database)
    connection = _async.on_loop(loop, block.__aenter__)
    try:
        yield connection
    except BaseException as error:
        raised = type(error), error, error.__traceback__
        _async.on_loop(loop, lambda: block.__aexit__(*raised))
        raise
    _async.on_loop(loop, lambda: block.__aexit__(None, None, None))


@contextlib.asynccontextmanager
async def _async_transaction(database: Source) -> AsyncIterator[sql.Connection]:
    if hasattr(database, "sync_engine"):
        async with database.connect() as connection:
            await connection.execution_options(isolation_level="READ COMMITTED")  # The engine may be in autocommit.
            try:
                async with connection.begin():
                    yield connection
            except Exception as error:
                _frameworks.leave_read_only(database, error)
                raise
        return
    connection = await database()
    try:
        async with connection.transaction():
            yield connection
            # After a failed statement that the application has caught, the commit would silently roll back.
            await connection.execute("SELECT 1")
    finally:
        await connection.close()
