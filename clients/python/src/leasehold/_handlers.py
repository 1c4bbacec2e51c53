"""Makes every sort of handler a blocking function of an item, so that leases and limits work alike for all."""

import asyncio
import inspect
from collections.abc import Callable
from typing import Any

from . import _async, _frameworks
from ._attempt import managed
from ._batch import Batch
from ._deleter import Deleter
from ._item import Item
from ._wire import Json

Handler = Callable[[Item], Json | None]


def adapt(handler: Any, bundles: bool) -> tuple[Handler, asyncio.AbstractEventLoop | None]:
    """Also returns the loop on which a coroutine function will run."""
    if isinstance(handler, Deleter):
        its_loop = (_async.running_loop() or _async.own_loop()) if handler._needs_loop else None
        return lambda item: Batch(item)._handle(lambda batch: handler._handle(batch, its_loop)), its_loop
    if not callable(handler) or inspect.isgeneratorfunction(handler) or inspect.isasyncgenfunction(handler):
        raise TypeError("the handler must be a function or a coroutine function")
    loop = (_async.running_loop() or _async.own_loop()) if is_coroutine_function(handler) else None

    def call(work: Item | Batch) -> Any:
        return _async.on_loop(loop, lambda: awaited(handler, work)) if loop else handler(work)

    def call_for_each(item: Item) -> Any:
        return Batch(item)._handle(lambda batch: batch._handle_each(call)) if item._is_bundle else call(item)

    return (lambda item: Batch(item)._handle(call)) if bundles else call_for_each, loop


def is_coroutine_function(handler: Any) -> bool:
    return inspect.iscoroutinefunction(handler) or inspect.iscoroutinefunction(type(handler).__call__)


async def awaited(handler: Any, work: Item | Batch) -> Any:
    await _frameworks.before_coroutine()
    result = await handler(work)
    for attempt in managed.current():
        await _frameworks.join_async_sessions(attempt)
    return result
