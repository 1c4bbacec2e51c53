# ctest: LABEL clients TIMEOUT 1800 TAKES 35
"""Runs the JUnit tests of java/: jobs in Spring, in plain JDBC, around Spring Batch and in the kit."""

import pytest

from java_client import jdbc_url
from royalties import java_sources, royalty_shop
from spring_builds import kit, libraries, run_junit, starter

slow = pytest.mark.slow


def junit(boot, classes, environment):
    return run_junit(java_sources(boot), starter() + kit() + libraries(boot), classes, environment)


def check(place, request, postgres, shop, boot):
    metadata = postgres.create_database()
    request.addfinalizer(metadata.drop)
    environment = {"DATABASE": shop.jdbc_url, "BATCH_DATABASE": jdbc_url(metadata.conninfo)}
    environment |= {"APP_DATABASE": shop.url or "", "LEASECTL": str(place.program("leasectl"))}
    assert junit(boot, ["JobTest", "BatchTest", "BatchTest$Apart"], environment | place.environment()) == 39


@pytest.mark.parametrize(("server", "boot"), [("postgresql", 4), pytest.param("any_mysql", 3, marks=slow)])
def test_jobs(place, request, postgres, server, boot):
    with royalty_shop(server, request, place) as shop:
        check(place, request, postgres, shop, boot)


@slow
@pytest.mark.parametrize("boot", [3, 4])
def test_kit(boot):
    assert junit(boot, ["JobKitTest"], {}) == 3
