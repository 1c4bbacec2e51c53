"""The Python SDK's side of test_sdks.py."""

import json
import sys

from cloudevents.core.bindings import kafka
from cloudevents.core.v1.event import CloudEvent
from confluent_kafka import OFFSET_BEGINNING, Consumer, Producer, TopicPartition


def send(settings, order):
    event = CloudEvent({"source": "/billing", "type": order["type"], "subject": order["subject"]}, order["data"])
    message = (kafka.to_structured_event if order["structured"] else kafka.to_binary_event)(event)
    producer = Producer(settings)
    producer.produce(order["topic"], key=message.key, value=message.value, headers=message.headers)
    return producer.flush()


def read(settings, order):
    topic = order["topic"]
    consumer = Consumer({**settings, "group.id": topic})
    partitions = consumer.list_topics(topic).topics[topic].partitions
    consumer.assign([TopicPartition(topic, partition, OFFSET_BEGINNING) for partition in partitions])
    events = [
        kafka.from_kafka_event(kafka.KafkaMessage(dict(record.headers()), record.key(), record.value()))
        for record in consumer.consume(order["count"])
    ]
    consumer.close()
    return [{"type": event.get_type(), "subject": event.get_subject(), "data": event.get_data()} for event in events]


for order in map(json.loads, sys.stdin):
    print(json.dumps((send if "type" in order else read)({"bootstrap.servers": sys.argv[1]}, order)), flush=True)
