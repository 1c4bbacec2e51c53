"""The tests of test_rehearsal.py on MySQL and MariaDB."""

import pytest

from rehearsed_models import shop_with_models
from test_rehearsal import *  # noqa: F403

pytestmark = pytest.mark.repeats


@pytest.fixture(scope="module", params=["mysql", "mariadb"])
def shop(request):
    yield from shop_with_models(request)
