"""Rehearses the job shapes of java/, each in a faulty and a corrected form, in the Java test kit. No broker runs."""

import pytest

from java_client import jdbc_url
from royalties import java_sources
from spring_builds import kit, libraries, mysql_jdbc_url, run_junit, starter

TESTS = {"LoopShapesTest": 17, "BatchShapesTest": 9, "EditsTest": 13}

pytestmark = pytest.mark.parametrize("junit_class", TESTS)


def rehearse(junit_class, boot, url):
    passed = run_junit(java_sources(boot), starter() + kit() + libraries(boot), [junit_class], {"DATABASE": url})
    assert passed == TESTS[junit_class]


@pytest.mark.repeats  # mvn test runs them on H2
def test_h2(junit_class):
    rehearse(junit_class, 4, "jdbc:h2:mem:shapes;DB_CLOSE_DELAY=-1;USER=sa")


@pytest.mark.repeats
def test_postgresql(junit_class, postgres, request):
    database = postgres.create_database()
    request.addfinalizer(database.drop)
    rehearse(junit_class, 3, jdbc_url(database.conninfo))


def test_mysql(junit_class, mysql_database):
    rehearse(junit_class, 4, mysql_jdbc_url(mysql_database))
