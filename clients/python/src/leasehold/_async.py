"""asyncio support. The client's logic is blocking, so it runs on a thread, and its statements go back to the loop."""

import asyncio
import contextlib
import contextvars
import functools
import inspect
import os
import sys
import threading
from collections.abc import AsyncIterator, Awaitable, Callable
from concurrent.futures import Future
from typing import Any

_cancelled: contextvars.ContextVar[threading.Event | None] = contextvars.ContextVar("leasehold", default=None)
_lock = threading.Lock()


async def in_thread[T](work: Callable[[], T]) -> T:
    """Takes a new thread, because queued starts could use up a pool. A cancellation waits for the work to end."""
    future: Future[T] = Future()
    cancelled = threading.Event()

    def call() -> None:
        _cancelled.set(cancelled)
        try:
            future.set_result(work())
        except BaseException as error:
            future.set_exception(error)

    threading.Thread(target=contextvars.copy_context().run, args=[call], name="leasehold", daemon=True).start()
    waiter = asyncio.wrap_future(future)
    try:
        await asyncio.wait([waiter])
    except asyncio.CancelledError:
        cancelled.set()
        while not waiter.done():
            with contextlib.suppress(asyncio.CancelledError):
                await asyncio.wait([waiter])
        waiter.exception()  # or asyncio would log that nobody looked
        raise
    return waiter.result()


def is_cancelled() -> bool:
    """Whether the task that waits for this thread was cancelled."""
    cancelled = _cancelled.get()
    return cancelled is not None and cancelled.is_set()


@contextlib.asynccontextmanager
async def entered(block: contextlib.AbstractContextManager[None]) -> AsyncIterator[None]:
    stack = contextlib.ExitStack()
    try:
        await in_thread(lambda: stack.enter_context(block))
        yield
    except BaseException as error:
        await in_thread(functools.partial(stack.__exit__, type(error), error, error.__traceback__))
        raise
    await in_thread(stack.close)


def blocking[T](work: Callable[[], T]) -> T:
    """For hooks, which SQLAlchemy's asyncio extension calls on the loop's thread. There, the loop keeps running."""
    if greenlets := _sqlalchemy_greenlets():
        result: T = greenlets.await_only(in_thread(work))
        return result
    return work()


def is_handling_exception() -> bool:
    """SQLAlchemy's greenlet does not see the exception of the coroutine that awaits it."""

    async def look() -> bool:
        return sys.exc_info()[1] is not None

    greenlets = _sqlalchemy_greenlets()
    return sys.exc_info()[1] is not None or bool(greenlets and greenlets.await_only(look()))


def _sqlalchemy_greenlets() -> Any:
    """SQLAlchemy's module for them, if this code runs in one."""
    module = sys.modules.get("sqlalchemy.util.concurrency") if "sqlalchemy.ext.asyncio" in sys.modules else None
    return module if module and running_loop() and module.in_greenlet() else None


def running_loop() -> asyncio.AbstractEventLoop | None:
    try:
        return asyncio.get_running_loop()
    except RuntimeError:
        return None


def own_loop() -> asyncio.AbstractEventLoop:
    """A loop on a thread of this package, which the application cannot block."""
    with _lock:
        return _start_loop(os.getpid())


@functools.cache
def _start_loop(_pid: int) -> asyncio.AbstractEventLoop:
    loop = asyncio.new_event_loop()
    threading.Thread(target=loop.run_forever, name="leasehold-asyncio", daemon=True).start()
    return loop


def on_loop[T](loop: asyncio.AbstractEventLoop, work: Callable[[], Awaitable[T]]) -> T:
    """Blocks another thread than the loop's until the work is done there."""

    async def call() -> T:
        return await work()

    return asyncio.run_coroutine_threadsafe(call(), loop).result()


def is_async(connection: Any) -> bool:
    """A connection of asyncpg or psycopg, or SQLAlchemy's AsyncSession or AsyncConnection."""
    return hasattr(connection, "fetchval") or inspect.iscoroutinefunction(getattr(connection, "execute", None))
