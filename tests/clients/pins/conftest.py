"""The fixtures of the races between pins and edits."""

import pytest

from frameworks import client_of
from shops import guarded_shop_fixture

shop = guarded_shop_fixture("postgresql", "mariadb", "mysql")


@pytest.fixture(scope="module")
def client(place):
    with client_of(place) as client:
        yield client
