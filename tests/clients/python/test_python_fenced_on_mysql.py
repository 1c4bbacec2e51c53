"""The Python client's fenced tables, on MySQL itself."""

import pytest

from fenced_shops import fenced_shop
from test_python_fenced import *  # noqa: F403

pytestmark = pytest.mark.repeats


@pytest.fixture(scope="module")
def shop(request, place):
    yield from fenced_shop("mysql", request, place)
