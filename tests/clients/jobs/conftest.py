"""The application, client and framework of a test whose file defines none."""

import pytest

from frameworks import client_of, stack_of
from royalties import royalty_shop

slow = pytest.mark.slow


@pytest.fixture(scope="module", params=["postgresql", pytest.param("any_mysql", marks=slow)])
def shop(request, place):
    with royalty_shop(request.param, request, place) as shop:
        yield shop


@pytest.fixture(scope="module")
def client(place):
    with client_of(place) as client:
        yield client


@pytest.fixture(params=["django", pytest.param("sqlalchemy", marks=slow), pytest.param("driver", marks=slow)])
def stack(request, shop):
    with stack_of(shop, request.param) as stack:
        yield stack
