# ctest: LABEL mysql,slow TIMEOUT 900 TAKES 40
"""The Python client's fenced tables, on MySQL itself."""

import pytest

from test_python_fenced import *  # noqa: F403
from test_python_fenced import fenced_shop

pytestmark = pytest.mark.repeats


@pytest.fixture(scope="module")
def shop(request, place):
    yield from fenced_shop("mysql", request, place)
