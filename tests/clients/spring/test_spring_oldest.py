"""All of test_spring_transactions.py on the oldest Spring Boot that the starter accepts, with its own Kafka client."""

import pytest

from applications import Application
from test_spring_transactions import *  # noqa: F403

pytestmark = pytest.mark.repeats


@pytest.fixture(scope="module")
def app(place):
    with Application(place, "jpa", boot=3.2) as app:
        yield app
