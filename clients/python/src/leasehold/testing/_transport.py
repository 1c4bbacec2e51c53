"""What stands in for Kafka, so that the rest of the client is the real one."""

import contextlib
import json
import math
import queue
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any

from .._link.kafka import Kafka
from .._link.link import TICK_S, Link, clock
from .._results import Position, Result, Results
from .._wire import Json
from ._coordinator import Coordinator


class Transport:
    """The producer and the reader of one link."""

    def __init__(self, coordinator: Coordinator, tick: Callable[[], None]) -> None:
        self.records: queue.SimpleQueue[tuple[bool, Json]] = queue.SimpleQueue()
        self._coordinator, self._tick = coordinator, tick

    def produce(self, _topic: str, data: bytes, key: bytes, on_delivery: Any, headers: dict[str, bytes]) -> None:
        kind, _, verb = headers["ce_type"].decode().rpartition(".")
        self._coordinator.apply(kind, verb, key.decode(), json.loads(data), headers["ce_id"].decode())
        on_delivery(None, None)

    def poll(self, timeout: float | None = None) -> Iterator[tuple[bool, Json]]:
        """The producer's poll has nothing to do, and never iterates."""
        self._tick()
        with contextlib.suppress(queue.Empty):
            yield self.records.get(timeout=TICK_S)

    def is_following(self, *_: str) -> bool:
        return True

    def close(self, *_: object) -> None:
        pass

    drop_idle = serve_lookups = purge = close


class LocalLink(Link):
    def __init__(self, transport: Transport, name: str, timeout: float) -> None:
        self.transport = transport
        super().__init__(Kafka({}, ""), name, timeout)

    def _connect(self, kafka: Kafka) -> tuple[Any, Any]:
        return self.transport, self.transport


class LocalResults(Results):
    def __init__(self, results: list[Json], positions: Mapping[int, Sequence[int]], from_end: bool) -> None:
        self._results = results
        self.positions = {0: Position(len(results) if from_end else 0)}
        self.positions |= {int(partition): Position(*position) for partition, position in positions.items()}

    def poll(self, timeout: float | None = None) -> Result | None:
        until, offset = math.inf if timeout is None else clock() + timeout, self.positions[0].offset
        while offset >= len(self._results):
            if clock() >= until:
                return None
            time.sleep(TICK_S)
        data = self._results[offset]
        self.positions[0] = Position(offset + 1, data["number"])
        return Result(data["number"], data["outcome"], data["kind"], data["lease"], data.get("fence"), data)

    def close(self) -> None:
        pass
