"""Reads the partitions of lease.grants and lease.results on which one holder expects records. Single-threaded."""

import json
import time
from collections.abc import Iterator
from typing import Any

from confluent_kafka import KafkaError, KafkaException, TopicPartition

from .._errors import LeaseError
from .._wire import Json, partition_of
from .kafka import Kafka, count_partitions, find_end, log

QUERY_S = 2
# A start on a new partition waits for the poll, which cannot be woken. Another thread cannot assign the partition
# meanwhile: confluent-kafka 2.16 lets one thread at a time into a consumer, and one that polls starves the others.
POLL_S = 0.005
IDLE_S = 10  # how long an unused partition stays assigned, because assigning it again costs a round trip


class Reader:
    def __init__(self, kafka: Kafka, holder: str, id_prefix: str) -> None:
        self._login_error: KafkaError | None = None
        self._consumer = kafka.consumer("latest", error_cb=self._note)
        # A broker answers one connection's requests in order, so a lookup on the consumer would wait out its fetch.
        self._lookups = kafka.consumer("latest", error_cb=self._note)
        self._grants, self._results = kafka.prefix + "lease.grants", kafka.prefix + "lease.results"
        self._holder, self._id_prefix = holder, id_prefix.encode()
        self._partitions: dict[str, int] = {}
        self._used: dict[tuple[str, int], float] = {}
        self._last_grant = 0

    def _note(self, error: KafkaError) -> None:
        if error.code() in (KafkaError._AUTHENTICATION, KafkaError._SSL):
            self._login_error = error

    def _count_partitions(self, topic: str) -> int:
        try:
            return count_partitions(self._lookups, topic, QUERY_S)
        except KafkaException as error:
            if self._login_error:  # librdkafka reports it only as a timeout
                raise LeaseError(f"cannot log in to Kafka: {self._login_error.str()}") from error
            raise
        finally:
            self._login_error = None

    def _places(self, subject: str) -> set[tuple[str, int]]:
        keys = {(self._grants, self._holder), (self._results, self._holder), (self._results, subject)}
        return {(topic, partition_of(key, self._partitions[topic])) for topic, key in keys}

    def is_following(self, topic: str, subject: str) -> bool:
        """Other threads may ask, unless `drop_idle` is running."""
        if topic not in self._partitions or not (places := self._places(subject)) <= self._used.keys():
            return False
        self._used.update(dict.fromkeys(places, time.monotonic()))
        return True

    def follow(self, topic: str, subject: str) -> None:
        """Checks a command's topic and fixes the read positions, so that its result cannot be missed."""
        for name in (self._grants, self._results, topic):
            if name not in self._partitions:
                self._partitions[name] = self._count_partitions(name)
        for name in () if self._used else (self._grants, self._results):
            count_partitions(self._consumer, name, QUERY_S)  # or it finds their leaders only at its scan each second
        places = self._places(subject)
        # In one call, or the first fetch would hold up the partitions after it.
        if ends := [find_end(self._lookups, *place, QUERY_S) for place in sorted(places - self._used.keys())]:
            self._consumer.incremental_assign(ends)
        self._used.update(dict.fromkeys(places, time.monotonic()))

    def drop_idle(self, awaited: set[str]) -> None:
        now = time.monotonic()
        for place in [place for place, used in self._used.items() if now - used > IDLE_S]:
            if any(place in self._places(subject) for subject in awaited | {self._holder}):
                self._used[place] = now
            else:
                del self._used[place]
                self._consumer.incremental_unassign([TopicPartition(*place)])

    def serve_lookups(self) -> None:
        """Runs that client's callbacks, which renew its login and report its errors."""
        self._lookups.poll(0)

    def poll(self) -> Iterator[tuple[bool, Json]]:
        """Yields (is a grant, record) for the holder's new grants and the results of its commands."""
        if (first := self._consumer.poll(POLL_S)) is None:
            return
        holder = self._holder.encode()
        for message in (first, *self._consumer.consume(1000, 0)):
            value = message.value() or b""
            try:
                if message.error():
                    log.warning("reading results: %s", message.error())
                elif message.topic() == self._results:
                    if self._id_prefix in value:
                        yield False, _with_time(json.loads(value), message)
                elif message.key() == holder and (grant := json.loads(value))["number"] > self._last_grant:
                    self._last_grant = grant["number"]
                    traceparent = dict(message.headers() or ()).get("ce_traceparent")
                    yield (
                        True,
                        grant | ({"traceparent": traceparent.decode()} if isinstance(traceparent, bytes) else {}),
                    )
            except ValueError, KeyError, TypeError:
                log.warning("skipped an invalid record on %s at offset %s", message.topic(), message.offset())

    def close(self) -> None:
        self._lookups.close()
        self._consumer.close()


def _with_time(result: Json, message: Any) -> Json:
    """A job learns the coordinator's time from the answer to its report."""
    at = dict(message.headers() or ()).get("ce_time") if result.get("outcome") == "reported" else None
    return result | {"time": at.decode()} if at else result
