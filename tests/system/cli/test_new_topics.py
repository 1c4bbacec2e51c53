"""`topics apply` waits for a broker that hears of a new topic late, for as long as --wait says."""

import contextlib
import socket
import socketserver
import struct
import threading
import time

import pytest

from leasectl import YES, Leasectl

LIST_OFFSETS, METADATA, CREATE_TOPICS = 2, 3, 19


def read_frame(stream):
    size = stream.read(4)
    return size and size + stream.read(struct.unpack(">i", size)[0])


class LateBroker(socketserver.ThreadingTCPServer):
    """A proxy at which one type of request does not find a topic until some seconds after its creation."""

    daemon_threads = True

    def __init__(self, brokers, topic, key, seconds):
        super().__init__(("127.0.0.1", 0), Connection)
        host, port = brokers.split(",")[0].rsplit(":", 1)
        self.broker, self.topic, self.key, self.seconds = (host, int(port)), topic.encode(), key, seconds
        self.until = 0

    def answer(self, request, ask):
        (key,), unknown = struct.unpack_from(">h", request, 4), self.topic[:-1] + b"_"
        if key == CREATE_TOPICS and not self.until:
            self.until = time.monotonic() + self.seconds
        if key == self.key and time.monotonic() < self.until:
            request = request.replace(self.topic, unknown)
        real, own = (host.encode() + struct.pack(">i", port) for host, port in (self.broker, self.server_address))
        return ask(request).replace(unknown, self.topic).replace(real, own)


class Connection(socketserver.StreamRequestHandler):
    def handle(self):
        with contextlib.suppress(OSError), socket.create_connection(self.server.broker) as broker:
            answers = broker.makefile("rb")

            def ask(request):
                broker.sendall(request)
                return read_frame(answers)

            while request := read_frame(self.rfile):
                self.wfile.write(self.server.answer(request, ask))


@pytest.mark.parametrize(("key", "seconds"), [(LIST_OFFSETS, 50), (METADATA, 36)])
def test_apply__waits_for_a_topic_that_the_broker_first_calls_unknown(bare_place, key, seconds):
    with LateBroker(bare_place.kafka.brokers, bare_place.prefix + "lease.grants", key, seconds) as late:
        threading.Thread(target=late.serve_forever, daemon=True).start()
        ctl = Leasectl(bare_place.program("leasectl"), brokers="{}:{}".format(*late.server_address))
        done = ctl("topics", "apply", "--topic-prefix", bare_place.prefix, "--wait", "120", "-o", "json")
        late.shutdown()
    assert {row["state"] for row in done.check(YES).json} == {"created"}
    assert 0 < late.until < time.monotonic()
