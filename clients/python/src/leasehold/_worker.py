"""A pool worker: hands granted items to threads and reports how they ended."""

import asyncio
import contextlib
import os
import queue
import signal
import threading
import time
from collections import Counter, defaultdict
from collections.abc import Callable, Iterator
from functools import partial
from typing import Self, TypedDict

from . import _async, _frameworks
from . import _messages as messages
from ._attempt.attempt import Phase, Terms
from ._attempt.renewals import Renewals
from ._errors import LeaseError
from ._item import Item
from ._link.demand import Demand
from ._link.kafka import log
from ._link.link import RETRY_S, TICK_S, Command, Link, clock
from ._link.lookahead import WAIT_MAX_S, Lookahead
from ._wire import Json, split

CLOSING_S = 5  # how long `close` waits for the idle threads to close their database connections
GATHER_S = 0.1
HUNG_MAX = 256  # each keeps a thread, and perhaps a database connection


class WorkerOptions(TypedDict, total=False):
    concurrency: int
    prefetch: int
    ttl: float
    timeout: float
    on_lost: Callable[[Item], object]
    on_settled: Callable[[Item, str], object]


class Worker:
    """Works in the background from its creation by `Client.worker` until `close`."""

    holder: str

    def __init__(
        self,
        connect: Callable[[], Link],
        kind: str,
        handler: Callable[[Item], Json | None],
        loop: asyncio.AbstractEventLoop | None,
        looks_ahead: bool = False,
        *,
        concurrency: int = 4,
        prefetch: int = 0,
        ttl: float = 30,
        timeout: float = 600,
        on_lost: Callable[[Item], object] | None = None,
        on_settled: Callable[[Item, str], object] | None = None,
    ) -> None:
        if not (1 <= concurrency <= 256 and 0 <= prefetch <= 10000):
            raise ValueError(f"concurrency must be 1 to 256 and prefetch 0 to 10000, not {concurrency} and {prefetch}")
        self._terms = Terms(ttl, timeout, on_lost)
        self._link = link = connect()
        self.holder = link.holder
        self._kind, self._handler, self._loop, self._on_settled = kind, handler, loop, on_settled
        self._concurrency, self._credit = concurrency, concurrency + prefetch
        self._demand = Demand(link, kind, ttl)
        self._lookahead = Lookahead(concurrency) if looks_ahead else None
        self._begin_by: dict[Item, float] = {}  # only with a lookahead
        self._renewals = Renewals(link, self._give_back)
        self._in_hand: set[Item] = set()
        # Handler threads share these three without the lock. The thread that pops an unstarted item owns it.
        self._unstarted: dict[Item, bool] = {}
        self._ready: queue.SimpleQueue[Item | None] = queue.SimpleQueue()
        self._done: queue.SimpleQueue[Item] = queue.SimpleQueue()
        # An item is popped by its thread, or by the timer if that replaces the thread.
        self._running: dict[Item, threading.Thread] = {}
        self._threads: set[threading.Thread] = set()  # without those that hang
        self._hung: set[Item] = set()
        self._pid = os.getpid()
        self._outcomes: Counter[str] = Counter()
        self._active_at = self._reported_at = clock()
        self._is_draining = False
        self._on_drain: Callable[[], None] = lambda: None
        link.on_grant = self._take
        link.timers.append(self._tick)
        for _ in range(concurrency):
            self._add_thread()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.aclose()

    @property
    def outcomes(self) -> Counter[str]:
        """Grants by the coordinator's answer (`finished`, `failed`, `stale`, ...), or else `lost` or `unanswered`."""
        with self._link.lock:
            return self._outcomes.copy()

    def serve(self, *, until_idle: float | None = None, drain: float = 30) -> None:
        """Blocks until SIGTERM, SIGINT, `close` or `until_idle` seconds without an item, then drains.

        Raises LeaseError if the worker cannot claim items of its kind.
        """
        self._refuse_blocking("serve")
        try:
            with self._serving(until_idle) as goes_on:
                while goes_on():
                    time.sleep(RETRY_S)
        finally:
            self.close(drain)

    async def aserve(self, *, until_idle: float | None = None, drain: float = 30) -> None:
        try:
            with self._serving(until_idle) as goes_on:
                while goes_on():
                    await asyncio.sleep(RETRY_S)
        finally:
            await self.aclose(drain)

    async def aclose(self, drain: float = 30) -> None:
        await _async.in_thread(lambda: self.close(drain))

    def _refuse_blocking(self, call: str) -> None:
        if self._loop and self._loop is _async.running_loop():
            raise LeaseError(f"{call}() would block the loop on which the handlers run: await a{call}() instead")

    def _goes_on(self, until_idle: float | None) -> bool:
        with self._link.lock:
            if self._is_draining:
                return False
            if error := self._demand.error:
                raise error
            return until_idle is None or bool(self._busy) or clock() - self._active_at < until_idle

    @contextlib.contextmanager
    def _serving(self, until_idle: float | None) -> Iterator[Callable[[], bool]]:
        received: list[int] = []
        signals = (signal.SIGTERM, signal.SIGINT) if threading.current_thread() is threading.main_thread() else ()
        previous = {number: signal.signal(number, lambda got, _: received.append(got)) for number in signals}
        try:
            yield lambda: not received and self._goes_on(until_idle)
        finally:
            for number, handler in previous.items():
                signal.signal(number, handler)

    def close(self, drain: float = 30) -> None:
        """Releases unstarted items and waits up to `drain` seconds for the others, which are then lost."""
        if self._pid != os.getpid():  # a forked child has none of its threads
            return
        until = clock() + drain
        with self._link.lock:
            self._stop_claiming()
            for item in self._in_hand:
                item._stop_at = until - drain / 2
            if self._running:
                self._refuse_blocking("close")
            while (self._busy or not self._demand.is_closed) and clock() < until:
                self._link.lock.wait(TICK_S)
            self._tick(clock())
            self._demand.abandon()
            for item in list(self._in_hand):
                self._renewals.lose(item._attempt)
                self._settle(item, "unanswered" if item._attempt.phase is Phase.REPORTING else "lost")
            idle = self._threads - set(self._running.copy().values())
        self._link.close()
        until = clock() + CLOSING_S
        for thread in idle:
            thread.join(max(0, until - clock()))

    @property
    def _busy(self) -> int:
        return len(self._in_hand) - len(self._hung)

    def _add_thread(self) -> None:
        def work() -> None:
            try:
                self._work()
            finally:
                _frameworks.close_connections()

        self._threads.add(thread := threading.Thread(target=work, name=f"leasehold-{self._kind}", daemon=True))
        thread.start()

    def _stop_claiming(self) -> None:
        with self._link.lock:
            if self._is_draining:
                return
            self._is_draining = True
            self._on_drain()
            self._demand.close()
            for item in self._in_hand:
                self._give_back(item)
            for _ in range(self._concurrency):
                self._ready.put(None)

    def _take(self, grant: Json) -> None:
        item = Item(grant, self._demand.take(grant), self._terms)
        self._in_hand.add(item)
        self._unstarted[item] = True
        if self._is_draining or not item.held:
            self._give_back(item)
        else:
            self._renewals.add(item._attempt, item)
            if self._lookahead:
                self._begin_by[item] = clock() + WAIT_MAX_S
            self._ready.put(item)

    def _give_back(self, item: Item) -> None:
        if self._unstarted.pop(item, False):
            item.release()
            self._done.put(item)

    def _work(self) -> None:
        while (item := self._ready.get()) is not None:
            if self._loop and self._loop.is_closed() and not self._is_draining:  # else every item would fail
                log.error("the worker for %s stops, because its event loop was closed", self._kind)
                self._stop_claiming()
            if self._unstarted.pop(item, False):
                item._attempt.progressed = clock()
                self._running[item] = threading.current_thread()
                item._handle(self._handler)
                is_replaced = not self._running.pop(item, None)
                self._done.put(item)
                if is_replaced:
                    return
                if self._ready.empty():  # otherwise the next tick reports many at once
                    self._link.wake.set()

    def _tick(self, now: float) -> None:
        for item, deadline in self._begin_by.items():
            if now > deadline:
                self._give_back(item)
        ahead = self._lookahead.size(self._demand.waited_at, now) if self._lookahead else 0
        done = self._take_done(ahead, now)
        for item in done:
            if self._lookahead and item._is("finish"):
                self._lookahead.note_finish(now)
            if not item.held:
                self._renewals.lose(item._attempt)
                if item._is("fail"):  # it would use the attempt that an expiry in an outage refunds
                    item._verdict = None
            item._attempt.enter(Phase.REPORTING)
        self._report(done)
        self._replace_hung_threads()
        waits_for_endings = ahead > 0 and not done  # One claim then replaces them all.
        if not (self._is_draining or waits_for_endings):
            self._demand.keep_open(self._room(ahead), now)

    def _room(self, ahead: int) -> int:
        """A worker that looks ahead also replaces an item without waiting for the answer to its ending."""
        room = self._credit - self._busy
        if ahead:
            reported = sum(item._attempt.phase is Phase.REPORTING for item in self._in_hand)
            room += ahead + min(reported, ahead)
        return room

    def _take_done(self, ahead: int, now: float) -> list[Item]:
        """While the threads have work, endings gather, because the brokers' cost is mostly for each message."""
        count = self._done.qsize()
        has_work = not self._is_draining and (ahead > 0 or not self._ready.empty())
        spare = self._credit - self._concurrency + ahead
        if has_work and count < spare // 3 and now - self._reported_at < GATHER_S:
            return []
        self._reported_at = now
        return [self._done.get() for _ in range(count)]

    def _replace_hung_threads(self) -> None:
        for item in list(self._running):
            is_hung = item._hangs() and item in self._in_hand
            if is_hung and len(self._hung) < HUNG_MAX and (thread := self._running.pop(item, None)):
                self._threads.remove(thread)
                self._hung.add(item)
                self._add_thread()
                log.warning(messages.HANDLER_HANGS(item, len(self._hung), HUNG_MAX))

    def _report(self, items: list[Item], delay: float = 0) -> None:
        by_verb = defaultdict(list)
        for item in items:
            if item._verdict is None:
                self._settle(item, "lost")
            else:
                verb, data = item._verdict
                by_verb[verb].append((item, item.name, {"lease": item.name, **item._attempt.credentials, **data}))
        for verb, entries in by_verb.items():
            for part, values in split(entries):
                data = {"holder": self.holder, "items": values}
                self._link.ask(self._kind, verb, self.holder, data, partial(self._answered, part), delay=delay)

    def _answered(self, items: list[Item], command: Command) -> None:
        assert command.result
        if command.outcome == "malformed" and len(items) == 1:
            log.error("%s of %s was refused: %s", command.type, items[0], command.result)
            self._settle(items[0], "malformed")
        elif command.outcome == "malformed":  # one invalid item must not hold up the others
            for item in items:
                self._report([item])
        else:
            # A duplicate's result lacks the items, so they are asked about again, like those that were locked.
            for item, answer in zip(items, command.result.get("items", ()), strict=False):
                if answer["outcome"] != "busy":
                    self._settle(item, answer["outcome"])
            self._report([item for item in items if item in self._in_hand], RETRY_S)

    def _settle(self, item: Item, outcome: str) -> None:
        if item in self._in_hand:
            self._in_hand.remove(item)
            self._hung.discard(item)
            self._begin_by.pop(item, None)
            self._renewals.remove(item._attempt)
            self._outcomes[outcome] += 1
            self._active_at = clock()
            self._link.notify(self._on_settled, item, outcome)


def serve_all(workers: list[Worker], until_idle: float | None, drain: float = 30) -> None:
    """As `Worker.serve`. It ends once all are idle, or one cannot claim, and all drain together."""
    try:
        with workers[0]._serving(None) as goes_on:
            while goes_on() and sum(worker._goes_on(until_idle) for worker in workers):  # any may raise
                time.sleep(RETRY_S)
    finally:
        until = clock() + drain
        for worker in workers:
            worker._stop_claiming()
        for worker in workers:
            worker.close(max(0, until - clock()))
