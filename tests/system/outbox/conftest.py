"""A coordinator for each file, and an application with an outbox on each server."""

import secrets

import pytest

from audited import audited_place
from forwarding import leasehold
from leasectl import Leasectl
from outboxes import SERVERS, app_on


@pytest.fixture(scope="module")
def place(request, kafka, build):
    with audited_place(request, kafka, build) as place:
        yield place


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
