"""A second set of topics between the clients and the coordinator, on which records can be lost or repeated."""

import secrets
import threading
from types import SimpleNamespace

from confluent_kafka import Consumer, Producer, TopicPartition

from leasectl import TOPICS, small_topics
from topics import Record, ends_of


class Mirror:
    """`rule` maps each grant or result to the records that the clients get. `commands` has what they sent,
    of which the coordinator gets those that `forwards` accepts."""

    def __init__(self, place):
        self.place, self.prefix = place, f"m{secrets.token_hex(3)}."
        self.rule = lambda record: [record]
        self.forwards = lambda command: True
        self.commands, self.lost = [], []
        self._is_over = False
        self._thread = threading.Thread(target=self._copy, daemon=True)

    def __enter__(self):
        brokers = self.place.kafka.brokers
        small_topics(SimpleNamespace(kafka=self.place.kafka, prefix=self.prefix))
        topics = [self.prefix + topic for topic in ("cleanup.events", "settlement.events", "lease.renewals")]
        topics += [self.place.prefix + topic for topic in ("lease.grants", "lease.results")]
        self._producer = Producer({"bootstrap.servers": brokers})
        self._producer.list_topics(timeout=60)  # or the first record of each topic waits a second for metadata
        self._consumer = Consumer({"bootstrap.servers": brokers, "group.id": "mirror", "enable.auto.commit": False})
        self._consumer.assign([TopicPartition(*at, end) for at, end in ends_of(brokers, topics).items()])
        self._thread.start()
        return self

    def __exit__(self, *_):
        self._is_over = True
        self._thread.join(60)
        self._consumer.close()
        self.place.kafka.delete_topics({self.prefix + topic for topic in TOPICS})

    def lose_first(self, condition):
        def rule(record):
            if self.lost or not condition(record):
                return [record]
            self.lost.append(record)
            return []

        self.rule = rule

    def publish(self, record, prefix=None):
        topic = (prefix or self.prefix) + record.topic
        self._producer.produce(topic, record.raw, record.key, record.partition, headers=record.header_list)
        assert self._producer.flush(60) == 0

    def _copy(self):
        while (message := self._consumer.poll(0.2)) is not None or not self._is_over:
            if message is None or message.error():
                continue
            if message.topic().startswith(self.prefix):
                self.commands.append(Record.of(message, self.prefix))
                if self.forwards(self.commands[-1]):
                    self.publish(self.commands[-1], self.place.prefix)
            else:
                record = Record.of(message, self.place.prefix)
                for copy in [record] if record.is_mark else self.rule(record):
                    self.publish(copy)
