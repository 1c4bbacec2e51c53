"""The examples on a developer's machine: Kafka is absent or goes away, or the client is switched off."""

import contextlib
import re
import socket
import time
from pathlib import Path

import pytest

import speed
import system
from example_shop import request
from example_shops import SERVERS, add_sellers, copied_shop
from harness import Kafka, Place
from leasectl import small_topics
from processes import Child
from waiting import eventually

FRAMEWORKS = ["django", "spring"]
LINES_MAX = 40  # in more than a minute, with the shutdown, and apart from one stack trace
OF_START_AND_END = re.compile(r"^\t|Metrics|AppInfoParser|KafkaProducer")  # as with a Kafka that works


@pytest.fixture
def no_kafka():
    """A port of the test's own, which refuses connections until it listens."""
    with socket.socket() as server:
        server.bind(("127.0.0.1", 0))
        yield server


def start(shop, command, broker=None, **settings):
    """Runs one of Django's commands, or the whole Spring application with Kafka's loggers at their default level."""
    words = ["--logging.level.org.apache.kafka=info"] if shop.source.name == "spring" else command.split()
    if broker:
        settings["LEASE_BROKERS"] = f"127.0.0.1:{broker.getsockname()[1]}"
    log = shop.folder / f"{command.split()[0]}.log"
    child = Child(command, shop.command(*words), log, shop.environment() | settings)
    shop.ending.callback(child.start().kill)
    return child


def await_line(child, text):
    eventually(lambda: text in child.log.read_text(), 180, f"the log says {text}", every=0.2)


def stop(child):
    began = time.monotonic()
    assert child.stop()
    speed.at_most("seconds to stop without Kafka", time.monotonic() - began, 10)
    print(child.log.read_text())
    return child.log.read_text()


def check_quiet(child):
    await_line(child, "still cannot be reached")
    log = stop(child)
    assert log.count("a Kafka broker cannot be reached") == 1
    outage = log.partition("a Kafka broker cannot be reached")[2].split("Started Shop")[-1]
    lines = [line for line in outage.splitlines() if line and not OF_START_AND_END.search(line)]
    assert len(lines) <= LINES_MAX and outage.count("Link.unanswered(") <= 1


@pytest.mark.parametrize("framework", FRAMEWORKS)
def test_absent_kafka__is_explained_once_and_holds_no_shutdown_up(own_place, no_kafka, framework):
    with copied_shop(own_place, framework, SERVERS["postgresql"]) as shop:
        shop.set_up()
        job = start(shop, "leasehold_workers", no_kafka, SHOP_CRON="* * * * * *")
        check_quiet(job)
        if framework == "django":
            job = start(shop, "pay_royalties", no_kafka)
            await_line(job, "cannot be reached")
            stop(job)
        assert "waits no longer for its result" in job.log.read_text()


@pytest.mark.parametrize("framework", FRAMEWORKS)
def test_kafka_that_goes_away__is_explained_once(postgres, build, framework):
    with system.temporary_folder(in_memory=True) as folder, contextlib.ExitStack() as ending:
        kafka = Kafka(Path(folder, "kafka"))
        ending.callback(kafka.stop)
        kafka.start()
        place = ending.enter_context(contextlib.closing(Place(postgres, kafka, build, Path(folder, "place"))))
        place.copy_schema()
        small_topics(place).coordinator().start()
        shop = ending.enter_context(copied_shop(place, framework, SERVERS["postgresql"]))
        shop.set_up()
        workers = start(shop, "leasehold_workers", SHOP_CRON="-")
        eventually(lambda: place.database.value("SELECT count(*) FROM lease.demand") >= 2, 180, "both workers claim")
        kafka.stop()
        ending.callback(kafka.resume)  # The place deletes its topics.
        check_quiet(workers)


@pytest.mark.parametrize("framework", FRAMEWORKS)
def test_disabled__runs_no_job_and_opens_no_connection_but_fills_the_outbox(own_place, no_kafka, framework):
    no_kafka.listen()
    no_kafka.setblocking(False)
    settings = {"LEASEHOLD_ENABLED": "false", "SHOP_FILE_DELAY": "3600"}
    with copied_shop(own_place, framework, SERVERS["postgresql"]) as shop:
        shop.set_up()
        add_sellers(shop, 1)
        await_line(start(shop, "pay_royalties", no_kafka, **settings), "send-royalties does not run")
        if framework == "django":
            start(shop, f"runserver --noreload 127.0.0.1:{shop.port}", no_kafka, **settings)
            workers = start(shop, "leasehold_workers", no_kafka, **settings)
            assert workers.wait() == 1 and "Leasehold is disabled" in workers.log_tail(1)
            assert "serving" not in workers.log.read_text()
        picture = f"{shop.url}/sellers/1/picture"
        shop.wait_for(lambda: request("PUT", picture, b"a picture", "image/png")[0], "the application listens")
        request("DELETE", picture)
        assert shop.database.admin.value("SELECT count(*) FROM lease_outbox.item") == 1
        assert shop.database.admin.value("SELECT count(*) FROM leasehold_job") == 0
    with pytest.raises(BlockingIOError):
        no_kafka.accept()
