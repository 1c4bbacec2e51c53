"""Creates Kafka clients from the user's properties and those that the protocol fixes."""

import logging
from dataclasses import dataclass, field
from typing import Any

from confluent_kafka import Consumer, KafkaError, KafkaException, Producer

from ._errors import LeaseError

log = logging.getLogger("leasehold")

_DEFAULTS = {"reconnect.backoff.max.ms": 1000, "socket.nagle.disable": True, "logger": log.getChild("kafka")}
# Command ids already make retries safe, and an idempotent producer can fail permanently after an outage.
_PRODUCER = {"partitioner": "murmur2_random", "acks": "all", "enable.idempotence": False, "max.in.flight": 1}
_CONSUMER = {"enable.auto.commit": False, "enable.partition.eof": False, "allow.auto.create.topics": False}
_PERMANENT = (KafkaError.UNKNOWN_TOPIC_OR_PART, KafkaError.TOPIC_AUTHORIZATION_FAILED, KafkaError.TOPIC_EXCEPTION)


@dataclass
class Kafka:
    properties: dict[str, Any] = field(repr=False)
    prefix: str

    def __post_init__(self) -> None:
        if fixed := self.properties.keys() & {*_PRODUCER, *_CONSUMER, "auto.offset.reset", "transactional.id"}:
            raise ValueError(f"the protocol fixes these Kafka properties: {', '.join(sorted(fixed))}")

    def producer(self) -> Producer:
        properties: dict[str, Any] = {"linger.ms": 0, "message.timeout.ms": 20000, **_DEFAULTS, **self.properties}
        properties.pop("group.id", None)
        return Producer(properties | _PRODUCER)

    def consumer(self, reset: str, **more: object) -> Consumer:
        """The group is named for ACLs and never joined."""
        own: dict[str, Any] = {"group.id": "lease-worker", "fetch.wait.max.ms": 100, "auto.offset.reset": reset}
        return Consumer(own | more | _DEFAULTS | self.properties | _CONSUMER)


def count_partitions(consumer: Consumer, topic: str, timeout: float) -> int:
    """Raises LeaseError if an operator must act, and KafkaException if trying again may help."""
    found = consumer.list_topics(topic, timeout=timeout).topics[topic]
    if found.error is None:
        return len(found.partitions)
    if found.error.code() in _PERMANENT:
        raise LeaseError(f"cannot use topic {topic}: {found.error.str()}; check the kind, topic prefix and ACLs")
    raise KafkaException(found.error)
