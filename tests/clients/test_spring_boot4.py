# ctest: LABEL clients,slow TIMEOUT 900 TAKES 70
"""All of test_spring_transactions.py on Spring Boot 4, with Spring Batch 6 and Hibernate 7."""

import pytest

from applications import Application
from test_spring_transactions import *  # noqa: F403


@pytest.fixture(scope="module")
def app(place):
    with Application(place, "jpa", boot=4) as app:
        yield app
