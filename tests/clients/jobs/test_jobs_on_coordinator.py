"""The jobs of both clients with their tables in the coordinator's database, where nothing is pinned."""

import pytest

import spring_job_runner
from frameworks import stack_of
from royalties import royalty_shop_fixture
from test_python_job import *  # noqa: F403

pytestmark = pytest.mark.repeats


shop = royalty_shop_fixture("coordinator")


@pytest.fixture
def stack(shop):
    with stack_of(shop, "django") as stack:
        yield stack


def test_spring(place, request, postgres, shop):
    spring_job_runner.check(place, request, postgres, shop, 3)
