"""A run whose results come on a partition that the client is not reading yet does not wait for a fetch to time out."""

import time

import pytest

from fixtures import folder_of
from harness import Place
from leasectl import small_topics
from services import LONG

FETCH_S = 20
LONG_FETCH = {
    "java": {"fetch.max.wait.ms": FETCH_S * 1000, "request.timeout.ms": 60000},
    "python": {"fetch.wait.max.ms": FETCH_S * 1000, "socket.timeout.ms": 60000},
}


@pytest.fixture(scope="module")
def place(request, postgres, kafka, build):
    place = Place(postgres, kafka, build, folder_of(request, build))
    try:
        place.copy_schema()
        small_topics(place, partitions=8).coordinator().start()
        yield place
    finally:
        place.close()


@pytest.mark.parametrize("language", ["java", "python"])
def test_runs_on_every_partition__do_not_each_wait_for_a_fetch(services, language):
    """librdkafka applies an assignment on its own thread, so one grant may overtake it."""
    service = services.run(**LONG_FETCH[language])
    begun = time.monotonic()
    for number in range(20):
        assert service.ask(f"start {language}-{number} {LONG}")["status"] == "accepted"
        assert service.ask("finish 0")["status"] == "accepted"
        assert time.monotonic() - begun < 2 * FETCH_S
