"""Administrative requests. confluent-kafka has no call that moves partitions, so that one is in Kafka's own protocol."""
import socket
import struct

from confluent_kafka import ElectionType, KafkaError, TopicPartition
from confluent_kafka.admin import AdminClient

ALTER_PARTITION_REASSIGNMENTS = 45
TIMEOUT_MS = 10000


def _text(value):
    data = value.encode()
    return struct.pack(">h", len(data)) + data


def _receive(connection, size):
    data = b""
    while len(data) < size:
        part = connection.recv(size - len(data))
        assert part, "the broker closed the connection"
        data += part
    return data


def _ask(brokers, key, version, body):
    host, port = brokers.split(",")[0].rsplit(":", 1)
    request = struct.pack(">hhi", key, version, 1) + _text("tests") + b"\0" + body
    with socket.create_connection((host, int(port)), timeout=TIMEOUT_MS / 1000) as connection:
        connection.sendall(struct.pack(">i", len(request)) + request)
        size, = struct.unpack(">i", _receive(connection, 4))
        return _receive(connection, size)[5:]      # behind the correlation id (and no tags)


class _Answer:
    """Reads an answer from front to back."""

    def __init__(self, data):
        self.data, self.at = data, 0

    def number(self, form):
        value, = struct.unpack_from(">" + form, self.data, self.at)
        self.at += struct.calcsize(">" + form)
        return value

    def short(self):
        """An unsigned number of variable length."""
        value = shift = 0
        while True:
            byte = self.number("B")
            value |= (byte & 127) << shift
            shift += 7
            if byte < 128:
                return value

    def short_text(self):
        size = max(0, self.short() - 1)
        self.at += size
        return self.data[self.at - size:self.at].decode()


def _short(value):
    return bytes([value]) if value < 128 else bytes([value & 127 | 128]) + _short(value >> 7)


def _by_topic(places):
    found = {}
    for topic, partition in places:
        found.setdefault(topic, []).append(partition)
    return found


def elect_preferred(brokers, places):
    """Each of the places (topic, partition) is led by the first of its copies from now on. Only where that is another one does it count:
    returns how many leaders moved."""
    admin = AdminClient({"bootstrap.servers": brokers})
    errors = admin.elect_leaders(ElectionType.PREFERRED, [TopicPartition(*place) for place in places]).result()
    for place, error in errors.items():
        assert error is None or error.code() == KafkaError.ELECTION_NOT_NEEDED, f"{place}: {error}"
    return sum(error is None for error in errors.values())      # A KafkaError cannot be compared with None.


def reassign(brokers, copies):
    """(topic, partition) → the brokers that are to have a copy, the first of which is the preferred leader."""
    topics = _by_topic(copies)
    body = struct.pack(">i", TIMEOUT_MS) + _short(len(topics) + 1)
    for topic, partitions in topics.items():
        body += _short(len(topic) + 1) + topic.encode() + _short(len(partitions) + 1)
        for partition in partitions:
            nodes = copies[topic, partition]
            body += struct.pack(">i", partition) + _short(len(nodes) + 1) + struct.pack(f">{len(nodes)}i", *nodes) + b"\0"
        body += b"\0"
    answer = _Answer(_ask(brokers, ALTER_PARTITION_REASSIGNMENTS, 0, body + b"\0"))
    answer.number("i")
    error, why = answer.number("h"), answer.short_text()
    assert error == 0, f"the broker refuses to move partitions: error {error}, {why}"
    for _ in range(answer.short() - 1):
        topic = answer.short_text()
        for _ in range(answer.short() - 1):
            partition, error, why = answer.number("i"), answer.number("h"), answer.short_text()
            answer.short()
            assert error == 0, f"{topic}[{partition}]: error {error}, {why}"
        answer.short()


def delete_records(brokers, topic, partition, offset):
    """Records before the offset are gone, as after the retention. Returns the first that is left."""
    admin = AdminClient({"bootstrap.servers": brokers})
    deletion, = admin.delete_records([TopicPartition(topic, partition, offset)]).values()
    return deletion.result().low_watermark
