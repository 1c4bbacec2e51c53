"""The application, client and framework of a test whose file defines none."""

import pytest

from frameworks import client_of, stack_of
from royalties import royalty_shop


@pytest.fixture(scope="module", params=["postgresql", "any_mysql"])
def shop(request, place):
    with royalty_shop(request.param, request, place) as shop:
        yield shop


@pytest.fixture(scope="module")
def client(place):
    with client_of(place) as client:
        yield client


@pytest.fixture(params=["django", "sqlalchemy", "driver"])
def stack(request, shop):
    with stack_of(shop, request.param) as stack:
        yield stack
