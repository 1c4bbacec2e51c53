"""A coordinator for each file, and an application on each server that Leasehold has not touched."""

import pytest

from adopters import application_on
from audit import Books
from fixtures import folder_of
from harness import Place
from leasectl import small_topics
from outboxes import SERVERS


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
def shop(request, folder):
    with application_on(request.param, request, folder) as shop:
        yield shop
