"""The Python client's pins and gate, and the races of every client, on MySQL itself."""

import pytest

from python.test_python_pins import *  # noqa: F403
from shops import shop_on
from test_pin_races_in_full import *  # noqa: F403
from test_pin_races_of_programs import *  # noqa: F403

pytestmark = pytest.mark.repeats


@pytest.fixture(scope="module")
def shop(request, place):
    with shop_on("mysql", request) as shop:
        yield shop.guard(place)
