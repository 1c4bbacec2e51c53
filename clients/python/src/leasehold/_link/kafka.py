"""Creates Kafka clients from the user's properties and those that the protocol fixes."""

import contextlib
import logging
import sys
from dataclasses import dataclass, field
from functools import cached_property
from typing import Any

from confluent_kafka import OFFSET_END, Consumer, KafkaError, KafkaException, Producer, TopicPartition

from .._errors import LeaseError
from .outage_log import OutageLog

log = logging.getLogger("leasehold")
log.getChild("kafka").addFilter(OutageLog(log))

_DEFAULTS = {
    "reconnect.backoff.max.ms": 1000,
    "socket.nagle.disable": True,
    "logger": log.getChild("kafka"),
    # A frozen broker closes no connection. These lead to its successor while a renewal still has time.
    "socket.timeout.ms": 5000,
    "topic.metadata.refresh.interval.ms": 1000,
    "metadata.max.age.ms": 900000,  # librdkafka's default, which it would otherwise cut to three refreshes
}
# Command ids already make retries safe, and an idempotent producer can fail permanently after an outage.
_PRODUCER = {"partitioner": "murmur2_random", "acks": "all", "enable.idempotence": False, "max.in.flight": 1}
_CONSUMER = {"enable.auto.commit": False, "enable.partition.eof": False, "allow.auto.create.topics": False}
_METADATA_TIMEOUT_S = 5
_PERMANENT = (KafkaError.UNKNOWN_TOPIC_OR_PART, KafkaError.TOPIC_AUTHORIZATION_FAILED, KafkaError.TOPIC_EXCEPTION)


@dataclass
class Kafka:
    properties: dict[str, Any] = field(repr=False)
    prefix: str

    def __post_init__(self) -> None:
        if fixed := self.properties.keys() & {*_PRODUCER, *_CONSUMER, "auto.offset.reset", "transactional.id"}:
            raise ValueError(f"the protocol fixes these Kafka properties: {', '.join(sorted(fixed))}")

    def producer(self) -> Producer:
        _refuse_green_threads()
        properties: dict[str, Any] = {"linger.ms": 0, "message.timeout.ms": 20000, **_DEFAULTS, **self.properties}
        properties.pop("group.id", None)
        return Producer(properties | _PRODUCER)

    def consumer(self, reset: str, **more: object) -> Consumer:
        """The group is named for ACLs and never joined."""
        _refuse_green_threads()
        own: dict[str, Any] = {"group.id": "lease-worker", "fetch.wait.max.ms": 100, "auto.offset.reset": reset}
        consumer = Consumer(own | more | _DEFAULTS | self.properties | _CONSUMER)
        consumer.poll(0)  # older confluent-kafka calls oauth_cb only from a poll, and cannot log in before it
        return consumer

    @cached_property
    def installation(self) -> str:
        """The cluster's id and the topic prefix, which no two installations of Leasehold share."""
        with contextlib.closing(self.consumer("latest")) as consumer:
            metadata = consumer.list_topics(f"{self.prefix}lease.results", timeout=_METADATA_TIMEOUT_S)
        return f"{metadata.cluster_id or ''}/{self.prefix}"


def _refuse_green_threads() -> None:
    """librdkafka's calls never yield, so one of them would stop every other green thread, and the renewals too."""
    gevent = sys.modules.get("gevent.monkey")
    if gevent and gevent.is_module_patched("threading"):
        raise LeaseError(
            "gevent has patched threading, and the client needs real threads: use it in a process without gevent, "
            "such as a gthread worker of Gunicorn or a prefork pool of Celery. leasehold.enqueue works under gevent"
        )


def count_partitions(consumer: Consumer, topic: str, timeout: float) -> int:
    """Raises LeaseError if an operator must act, and KafkaException if trying again may help."""
    found = consumer.list_topics(topic, timeout=timeout).topics[topic]
    if found.error is None:
        return len(found.partitions)
    if found.error.code() in _PERMANENT:
        raise LeaseError(f"cannot use topic {topic}: {found.error.str()}; check the kind, topic prefix and ACLs")
    raise KafkaException(found.error)


def find_end(consumer: Consumer, topic: str, partition: int, timeout: float) -> TopicPartition:
    """The next offset of a partition. `get_watermark_offsets` would exceed the timeout if the leader is frozen."""
    (end,) = consumer.offsets_for_times([TopicPartition(topic, partition, OFFSET_END)], timeout=timeout)
    if end.error:
        raise KafkaException(end.error)
    return end
