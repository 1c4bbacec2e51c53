"""The application, client and framework of a test whose file defines none."""

import pytest

from frameworks import client_of, stack_of
from royalties import royalty_shop_fixture

shop = royalty_shop_fixture("postgresql", "any_mysql")


@pytest.fixture(scope="module")
def client(place):
    with client_of(place) as client:
        yield client


@pytest.fixture(params=["django", "sqlalchemy", "driver"])
def stack(request, shop):
    with stack_of(shop, request.param) as stack:
        yield stack
