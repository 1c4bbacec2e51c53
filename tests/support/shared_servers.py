"""The PostgreSQL server and the Kafka broker that the tests of one run share.

Each starts when a fixture first asks for it. The workers of pytest-xdist could not agree on who starts it, so both
start before the workers do. A server that LEASE_TEST_DATABASE or LEASE_TEST_BROKERS names is used instead.
"""

import contextlib
import functools
import os
import signal

import pytest

import system
from processes import end_descendants

VARIABLES = {"database": "LEASE_TEST_DATABASE", "broker": "LEASE_TEST_BROKERS"}
# This is `./dev test --database`. Unlike a server of LEASE_TEST_DATABASE, it loses our templates when the run ends.
GIVEN_DATABASE = os.environ.pop("LEASE_DEV_DATABASE", None)
_endings = contextlib.ExitStack()
_started = []


def address_of(part, is_short_run=True):
    """Also puts the address into the environment, where the workers and the tests' programs find it."""
    if VARIABLES[part] not in os.environ:
        started = _endings.enter_context(system.system_for_tests([part], database=GIVEN_DATABASE, quick=is_short_run))
        _started.append(started)
        os.environ.update(started.addresses())
    return os.environ[VARIABLES[part]]


def is_worker(config):
    return hasattr(config, "workerinput")


@pytest.hookimpl(tryfirst=True)
def pytest_sessionstart(session):
    config = session.config
    if is_worker(config) or config.option.collectonly:
        return
    system.adopt_orphans()
    # A shell starts a background job with SIGINT ignored, and the tests' programs would inherit that.
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, signal.default_int_handler)
    config.add_cleanup(functools.partial(stop_everything, session))
    if config.option.numprocesses:
        for part in VARIABLES:
            address_of(part, is_short_run=config.option.markexpr == "default")


def stop_everything(session):
    with _endings:
        for started in _started if session.testsfailed else []:
            started.keep_logs()
    for left in end_descendants():
        system.tell(f"stopped a leftover process: {left}")
