"""A coordinator for each file, and an application with an outbox on each server."""

import secrets

import pytest

from audit import Books
from fixtures import folder_of
from forwarding import leasehold
from harness import Place
from leasectl import Leasectl, small_topics
from outboxes import SERVERS, app_on


@pytest.fixture(scope="module")
def place(request, postgres, kafka, build):
    place = Place(postgres, kafka, build, folder_of(request, build))
    try:
        place.ctl("migrate")
        small_topics(place).coordinator().start()
        yield place
        place.wait_idle()
        found = Books(place).audit()
        assert found.code == 0, found
    finally:
        place.close()


@pytest.fixture(params=SERVERS)
def app(request, place):
    with app_on(request.param, request, Leasectl.of(place)) as app:
        yield app


@pytest.fixture
def kind(place):
    name = f"files-{secrets.token_hex(3)}"
    place.ctl("kind", "add", name, "--mode", "pool", "--bundle", 1000)
    return name


@pytest.fixture
def client(place):
    with leasehold.Client(place.kafka.brokers, topic_prefix=place.prefix) as client:
        yield client
