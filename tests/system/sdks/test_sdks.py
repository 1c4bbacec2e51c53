"""Each official CloudEvents SDK runs a settlement and a cleanup on PostgreSQL 17 without a superuser.

A client reads one JSON order a line and replies with a line: it sends an event, or reads `count` records of a topic.
"""

import json
import os
import pathlib
import subprocess
import sys

import pytest

from audit import Books
from cache import cached
from fileserver import FileServer
from kafka import jars
from leasectl import small_topics
from managed_postgres import managed_postgres
from place import Place
from processes import run
from stage import Stage
from workers import LeaseWorker

HERE = pathlib.Path(__file__).parent
RUN, FILE = "정산-2026년7월", "uploads/report (1).pdf"


def java():
    return ["java", "-XX:TieredStopAtLevel=1", "-cp", f"{jars(name='cloudevents')}/*", HERE / "Client.java"], {}


def python():
    def install(folder):
        run([sys.executable, "-m", "venv", folder])
        run([folder / "bin/pip", "install", "--quiet", "cloudevents==2.2.0", "confluent-kafka==2.16.2"], limit=600)

    return [
        cached(f"cloudevents-2.2.0-{sys.implementation.cache_tag}", install) / "bin/python",
        HERE / "sdk_client.py",
    ], {}


def javascript():
    def install(folder):
        packages = ["cloudevents@10.0.0", "kafkajs@2.2.4"]
        run(["npm", "install", "--ignore-scripts", "--no-audit", "--prefix", folder, *packages], limit=600)

    return ["node", HERE / "client.js"], {"NODE_PATH": f"{cached('cloudevents-node-10.0.0', install)}/node_modules"}


@pytest.fixture(scope="module")
def server():
    with managed_postgres() as started:
        yield started


@pytest.fixture
def stage(server, kafka, build, folder):
    place = Place(server, kafka, build, folder)
    place.ctl("migrate")
    yield Stage(small_topics(place))
    place.close()


@pytest.fixture(params=[java, python, javascript])
def client(request, stage):
    command, environment = request.param()
    process = subprocess.Popen(
        ["timeout", "180", *command, stage.place.kafka.brokers],
        env={**os.environ, **environment},
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        encoding="utf-8",
    )

    def order(topic, **fields):
        print(json.dumps({"topic": stage.place.prefix + topic, **fields}), file=process.stdin, flush=True)
        reply = process.stdout.readline()
        assert reply, "the client failed: see its standard error"
        return json.loads(reply)

    yield order
    process.terminate()
    process.wait()


def test_an_sdk_sends_commands_and_reads_every_record(client, server, stage, folder):
    place = stage.place
    files = FileServer(server.create_database(), folder / "files").load()
    files.open_account("ann")
    files.add_many([(FILE, "ann", 100), (FILE + ".bak", "ann", 10)])
    worker = LeaseWorker(place, "cleaner", "cleanup", files).start()

    def send(kind, command, subject, data, structured):
        client(f"{kind}.events", type=f"{kind}.{command}", subject=subject, data=data, structured=structured)

    def read(topic):
        return client(topic, count=sum(place.ends([topic]).values()))

    try:
        for structured, suffix in ((False, ""), (True, ".bak")):
            send("settlement", "start", RUN + suffix, {"holder": "정산팀", "ttl_ms": 600000}, structured)
            stage.grant(stage.event("granted", "settlement", RUN + suffix)["fence"])
            (grant,) = [event["data"] for event in read("lease.grants") if event["subject"] == RUN + suffix]
            send("settlement", "finish", RUN + suffix, stage.as_holder(grant, result={"합계": 693}), structured)
            send("cleanup", "request", FILE + suffix, None, structured)
            stage.event("finished", "cleanup", FILE + suffix)
    finally:
        worker.stop()
    place.wait_idle()
    stage.coordinator.stop()

    results, states = read("lease.results"), read("lease.state")
    finished = {event["subject"]: event["data"]["result"] for event in results if event["type"].endswith(".finished")}
    assert finished.keys() == {RUN, FILE, RUN + ".bak", FILE + ".bak"}
    assert (finished[RUN], finished[FILE]["file"], files.used("ann")) == ({"합계": 693}, "removed", 0)
    assert not files.on_disk()
    for events in (results, states):
        assert {"leasehold.mark", "settlement.finished"} <= {event["type"] for event in events}
    found = Books(place).audit()
    assert found.code == 0, found
