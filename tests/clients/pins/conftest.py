"""The fixtures of the races between pins and edits."""

import pytest

from frameworks import client_of
from shops import shop_on


@pytest.fixture(scope="module", params=["postgresql", "mariadb", "mysql"])
def shop(request, place):
    with shop_on(request.param, request) as shop:
        yield shop.guard(place)


@pytest.fixture(scope="module")
def client(place):
    with client_of(place) as client:
        yield client
