"""Fixtures of tests on real parts: the shared servers, and a place of its own for each test. tests/conftest.py
imports everything here."""
import ctypes
import os
import pathlib
import re
import shutil
import signal

import pytest

import harness
import sanitizers
import shared_servers
from leasectl import small_topics

PR_SET_PDEATHSIG = 1
LOG_LINES = 60

# If our parent is ended, so are we, and the kernel then ends what we started.
ctypes.CDLL(None).prctl(PR_SET_PDEATHSIG, signal.SIGKILL, 0, 0, 0)


def given_postgres():
    """Closing a place drops every login that its server object has made, so places that overlap need one each."""
    return harness.GivenPostgres(shared_servers.address_of("database"))


@pytest.fixture(scope="module")
def postgres():
    return given_postgres()


@pytest.fixture(scope="session")
def kafka():
    return harness.GivenKafka(shared_servers.address_of("broker"))


@pytest.fixture(scope="session")
def build():
    return os.environ["LEASE_TEST_BIN"]


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item):
    if item.get_closest_marker("no_sanitizer") and sanitizers.are_in(os.environ["LEASE_TEST_BIN"]):
        pytest.skip("it preloads a library or links a program of its own, which does not work beside a sanitizer")


@pytest.fixture(scope="session", autouse=True)
def reports(build):
    """Where sanitizers and valgrind report. There before any program of ours begins, also one that serves a whole file of tests."""
    made = sanitizers.Reports(os.path.join(build, "test-files", f"reports-{os.getpid()}"))
    yield made
    made.assert_none()      # what ended after the last test, too
    shutil.rmtree(made.folder)


@pytest.fixture(autouse=True)
def sane_programs(reports):
    """Nothing was found in any program of ours."""
    yield
    reports.assert_none()


def folder_of(request, build, name_for_session="session", variant=""):
    """A folder for logs and files of one test (or of one file of tests), in the build folder. It stays for a look afterwards."""
    path = pathlib.Path(build) / "test-files" / re.sub(r"[^A-Za-z0-9_.-]+", "_", request.node.nodeid.split("/")[-1] or name_for_session) / variant
    shutil.rmtree(path, ignore_errors=True)
    path.mkdir(parents=True)
    return path


@pytest.fixture
def folder(request, build):
    return folder_of(request, build)


@pytest.fixture
def bare_place(postgres, kafka, build, folder):
    """A place whose database is empty and whose topics are not there yet."""
    place = harness.Place(postgres, kafka, build, folder)
    yield place
    place.close()


@pytest.fixture
def place(bare_place):
    """A place with tables and topics."""
    bare_place.copy_schema()
    bare_place.ctl("topics", "--apply")
    return bare_place


@pytest.fixture
def small_place(bare_place):
    """The same with topics of few partitions, for tests to which their number is nothing: a second less for each."""
    bare_place.copy_schema()
    return small_topics(bare_place)


@pytest.hookimpl(trylast=True)
def pytest_runtest_teardown(item):
    """With -x, pytest 7 leaves wider fixtures to the session's end, where an error in one hides the test's own failure."""
    if item.session.shouldfail:
        item.session._setupstate.teardown_exact(None)


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item, call):
    """A failed test shows the end of its coordinators' logs."""
    outcome = yield
    report = outcome.get_result()
    place = item.funcargs.get("bare_place") if hasattr(item, "funcargs") else None
    if report.failed and place is not None:
        for coordinator in place.coordinators:
            report.sections.append((f"log of {coordinator.child.name}", coordinator.child.log_tail(LOG_LINES)))
