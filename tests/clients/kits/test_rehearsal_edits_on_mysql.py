"""The tests of test_rehearsal_edits.py on MySQL and MariaDB."""

import pytest

from rehearsed_tables import filled_shop
from test_rehearsal_edits import *  # noqa: F403

pytestmark = pytest.mark.repeats


@pytest.fixture(scope="module", params=["mysql", "mariadb"])
def shop(request):
    yield from filled_shop(request)
