"""A connection of asyncpg or async psycopg, as a blocking one for threads other than its loop's."""

import asyncio
import weakref
from collections.abc import Callable, Sequence
from typing import Any

from .. import _async

_bridges: weakref.WeakValueDictionary[int, Bridge] = weakref.WeakValueDictionary()


class Bridge:
    """Has the parts of psycopg's interface that this package uses."""

    def __init__(self, connection: Any, loop: asyncio.AbstractEventLoop) -> None:
        self.connection, self._loop = connection, loop
        self.is_asyncpg = hasattr(connection, "fetchval")
        self.info = None if self.is_asyncpg else connection.info

    @property
    def autocommit(self) -> bool:
        return self.is_asyncpg or bool(self.connection.autocommit)

    @autocommit.setter
    def autocommit(self, is_on: bool) -> None:
        _async.on_loop(self._loop, lambda: self.connection.set_autocommit(is_on))

    def rows(self, query: str, parameters: Any, names: list[str] | None = None) -> Sequence[Any]:
        async def fetch() -> Any:
            if self.is_asyncpg:
                found = await self.connection.fetch(query, *parameters or ())
                columns = [name for row in found[:1] for name in row.keys()]  # noqa: SIM118, because it is no dict
            else:
                cursor = await self.connection.execute(query, parameters)
                found = await cursor.fetchall() if cursor.description else []
                columns = [column[0] for column in cursor.description or ()]
            if names is not None:
                names.extend(columns)
            return found

        return list(_async.on_loop(self._loop, fetch))

    def commit(self) -> None:
        _async.on_loop(self._loop, self.connection.commit)

    def rollback(self) -> None:
        _async.on_loop(self._loop, self.connection.rollback)

    def close(self) -> None:
        _async.on_loop(self._loop, self.connection.close)


def bridge_of(connection: Any) -> Bridge:
    """The same object for as long as a transaction block holds it."""
    if not _async.is_async(connection):
        raise TypeError(f"{type(connection).__name__} is not an asyncio connection: use the call without the prefix a")
    return _bridges.setdefault(id(connection), Bridge(connection, asyncio.get_running_loop()))


async def call[T](connection: Any, work: Callable[[Any], T]) -> T:
    """Gives blocking code the blocking form of an asyncio connection or session."""
    if hasattr(connection, "session_factory") and _async.is_async(connection):  # an async_scoped_session
        connection = connection()
    if hasattr(connection, "run_sync"):
        result: T = await connection.run_sync(work)
        return result
    bridge = bridge_of(connection)
    return await _async.in_thread(lambda: work(bridge))
