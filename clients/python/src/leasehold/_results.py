"""A consumer of lease.results."""

import json
import math
import os
import time
from collections import OrderedDict
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, NamedTuple, Self

from confluent_kafka import OFFSET_BEGINNING, KafkaError, KafkaException, Message, TopicPartition

from . import _messages as messages
from ._errors import LeaseError
from ._link.kafka import Kafka, count_partitions, find_end, log
from ._wire import Json

FENCES_KEPT = 100000
_UNDER_A_GRANT = ("granted", "covered", "renewed", "advanced", "finished", "failed", "released")


class Position(NamedTuple):
    """How far a partition was read."""

    offset: int
    number: int = 0
    epoch: int = 0


class Result(NamedTuple):
    number: int
    outcome: str
    kind: str
    name: str
    fence: int | None
    data: Json


def has_skipped(last: Position, is_mark: bool, epoch: int, rebuild: int) -> bool:
    """Whether the record proves that the position is of a replaced topic, and lies past an epoch's first mark."""
    begun = epoch if not is_mark else rebuild if rebuild < epoch else 0
    return last.offset > 0 and 0 < last.epoch < begun


class Results:
    """Yields each result once, and none of a grant whose successor it has seen. Not thread-safe."""

    def __init__(self, kafka: Kafka, positions: Mapping[int, Sequence[int]], from_end: bool, timeout: float) -> None:
        self.positions = {int(partition): Position(*position) for partition, position in positions.items()}
        """By partition. Store them with the effects of the results, and pass them to `Client.results` to resume."""
        self._fences: OrderedDict[tuple[str, str], int] = OrderedDict()
        self._rewound: dict[int, int] = {}  # by partition, the epoch of the record that caused it
        self._pid = os.getpid()
        self._consumer = consumer = kafka.consumer("error")
        topic = kafka.prefix + "lease.results"
        try:
            for partition in range(count_partitions(consumer, topic, timeout)):
                offset = find_end(consumer, topic, partition, timeout).offset if from_end else OFFSET_BEGINNING
                self.positions.setdefault(partition, Position(offset))
            consumer.assign([TopicPartition(topic, partition, at.offset) for partition, at in self.positions.items()])
        except (KafkaException, LeaseError) as error:
            consumer.close()
            raise LeaseError(f"cannot read results: {error}") from error

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def __iter__(self) -> Iterator[Result]:
        return iter(self.poll, None)

    def poll(self, timeout: float | None = None) -> Result | None:
        """Returns None after the timeout. Raises LeaseError if Kafka has deleted results that were not read."""
        until = math.inf if timeout is None else time.monotonic() + timeout
        while True:
            message = self._consumer.poll(min(max(until - time.monotonic(), 0), 1))
            if message is None:
                if time.monotonic() >= until:
                    return None
            elif error := message.error():
                if error.code() in (KafkaError._AUTO_OFFSET_RESET, KafkaError.TOPIC_AUTHORIZATION_FAILED):
                    raise LeaseError(f"cannot read results in partition {message.partition()}: {error.str()}")
                log.warning("reading results: %s", error)
            elif self._is_new(message):
                data = json.loads(message.value() or b"")
                result = Result(data["number"], data["outcome"], data["kind"], data["lease"], data.get("fence"), data)
                if not self._is_stale(result):
                    return result

    def close(self) -> None:
        if os.getpid() == self._pid:  # a forked child lacks the threads that a close waits for
            self._consumer.close()

    def _is_new(self, message: Message) -> bool:
        headers: dict[str, Any] = dict(message.headers() or ())
        number, epoch = int(headers.get("lease_number", 0)), int(headers.get("lease_epoch", 0))
        partition, offset = message.partition(), message.offset()
        assert partition is not None and offset is not None
        last, is_mark = self.positions[partition], "lease_mark" in headers
        rebuild = int(headers.get("lease_rebuild", 0))
        if epoch > self._rewound.get(partition, 0) and has_skipped(last, is_mark, epoch, rebuild):
            log.warning(messages.RESULTS_REPLACED(partition))
            self._consumer.seek(TopicPartition(str(message.topic()), partition, OFFSET_BEGINNING))
            self.positions[partition], self._rewound[partition] = last._replace(offset=OFFSET_BEGINNING), epoch
            return False
        is_new = not is_mark and number > last.number and epoch >= last.epoch
        self.positions[partition] = Position(offset + 1, number if is_new else last.number, max(epoch, last.epoch))
        return is_new

    def _is_stale(self, result: Result) -> bool:
        if result.fence is None or result.outcome not in _UNDER_A_GRANT:
            return False
        key = result.kind, result.name
        highest = self._fences[key] = max(self._fences.pop(key, 0), result.fence)
        if len(self._fences) > FENCES_KEPT:
            self._fences.popitem(last=False)
        if result.fence < highest:
            log.warning("dropped result %d: fence %d is below %d", result.number, result.fence, highest)
        return result.fence < highest
