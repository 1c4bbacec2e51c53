"""The jobs of both clients with their tables in the coordinator's database, where nothing is pinned."""

import pytest

import spring_job_runner
from frameworks import stack_of
from royalties import royalty_shop
from test_python_job import *  # noqa: F403

pytestmark = pytest.mark.repeats


@pytest.fixture(scope="module")
def shop(request, place):
    with royalty_shop("coordinator", request, place) as shop:
        yield shop


@pytest.fixture
def stack(shop):
    with stack_of(shop, "django") as stack:
        yield stack


def test_spring(place, request, postgres, shop):
    spring_job_runner.check(place, request, postgres, shop, 3)
