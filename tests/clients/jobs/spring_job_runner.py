"""Runs the JUnit tests of Spring's jobs."""

from java_client import jdbc_url
from royalties import java_sources
from spring_builds import kit, libraries, run_junit, starter

TESTS = {"JobTest": 26, "BatchTest": 11, "BatchTest$Apart": 13}


def junit(boot, classes, environment):
    return run_junit(java_sources(boot), starter() + kit() + libraries(boot), classes, environment)


def check(place, request, postgres, shop, boot, classes=tuple(TESTS)):
    metadata = postgres.create_database()
    request.addfinalizer(metadata.drop)
    environment = {"DATABASE": shop.jdbc_url, "BATCH_DATABASE": jdbc_url(metadata.conninfo)}
    environment |= {"APP_DATABASE": shop.url or place.database.uri(), "LEASECTL": str(place.program("leasectl"))}
    environment["HAS_PINS"] = str(shop.url is not None)
    assert junit(boot, classes, environment | place.environment()) == sum(TESTS.get(one, 1) for one in classes)
