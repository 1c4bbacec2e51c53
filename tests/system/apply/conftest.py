"""A coordinator for each file, and an application on each server that Leasehold has not touched."""

import pytest

from adopters import application_on
from audited import audited_place
from outboxes import SERVERS


@pytest.fixture(scope="module")
def place(request, kafka, build):
    with audited_place(request, kafka, build) as place:
        yield place


@pytest.fixture(params=SERVERS)
def application(request, folder):
    with application_on(request.param, request, folder) as application:
        yield application
