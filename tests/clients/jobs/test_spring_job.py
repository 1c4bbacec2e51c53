# ctest: LABEL clients TIMEOUT 1800 TAKES 350
"""Runs the JUnit tests of java/: jobs in Spring, in plain JDBC, around Spring Batch and in the kit."""

import pytest

from java_client import jdbc_url
from royalties import java_sources, royalty_shop
from spring_builds import kit, libraries, run_junit, starter

TESTS = {"JobTest": 26, "BatchTest": 11, "BatchTest$Apart": 13}
slow = pytest.mark.slow


def junit(boot, classes, environment):
    return run_junit(java_sources(boot), starter() + kit() + libraries(boot), classes, environment)


def check(place, request, postgres, shop, boot, classes=tuple(TESTS)):
    metadata = postgres.create_database()
    request.addfinalizer(metadata.drop)
    environment = {"DATABASE": shop.jdbc_url, "BATCH_DATABASE": jdbc_url(metadata.conninfo)}
    environment |= {"APP_DATABASE": shop.url or place.database.uri(), "LEASECTL": str(place.program("leasectl"))}
    environment["HAS_PINS"] = str(shop.url is not None)
    assert junit(boot, classes, environment | place.environment()) == sum(TESTS.get(one, 1) for one in classes)


@pytest.mark.repeats
def test_barriers(place, request, postgres):
    """Those that need Spring, Batch or a server. clients/java/tests has the others."""
    tests = ["JobTest#aChangedBasisStartsOver", "JobTest#aWatchedChangeDoesNotFinish", "BatchTest"]
    with royalty_shop("any_mysql", request, place) as shop:
        check(place, request, postgres, shop, 3, [*tests, "JobTest#aRestoredDatabaseIsNotPaidAgain"])


@slow
@pytest.mark.parametrize(("server", "boot"), [("postgresql", 4), ("any_mysql", 3)])
def test_jobs_and_batch(place, request, postgres, server, boot):
    with royalty_shop(server, request, place) as shop:
        check(place, request, postgres, shop, boot)


@slow
@pytest.mark.parametrize("boot", [3, 4])
def test_kit(boot):
    assert junit(boot, ["JobKitTest"], {}) == 4
