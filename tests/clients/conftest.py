"""One audited system per file or worker, and probes that use it through each client."""

import pathlib
import secrets

import pytest

from audited import audited_place
from maven import install_client
from mirror import Mirror
from selection import is_default_suite
from services import Services

HERE = pathlib.Path(__file__).resolve().parent
# A worker's coordinator is idle for most of the default suite. In the other suites, it has the default settings.
SELDOM_POLLING = {"reap_poll_ms": 200, "kafka_fetch_wait_max_ms": 500}


def file_or_worker(config, **_):
    """A fixture's scope. In the default suite, a place's start and audit take longer than the few tests of a file."""
    return "session" if is_default_suite(config) else "module"


@pytest.fixture(scope=file_or_worker)
def place(request, kafka, build):
    gate = [(HERE.parents[1] / "sql/gate/gate.sql").read_text(encoding="utf-8")]
    grants = ("USAGE ON", "SELECT ON ALL TABLES IN", "SELECT ON ALL SEQUENCES IN")
    gate += [f"GRANT {grant} SCHEMA lease_gate TO lease_reader" for grant in grants]
    settings = SELDOM_POLLING if is_default_suite(request.config) else {}
    with audited_place(request, kafka, build, gate, **settings) as place:
        yield place


@pytest.fixture
def name():
    """A lease name that no other test uses."""
    return f"정산-é😀-{secrets.token_hex(3)}"


@pytest.fixture
def services(place, language, folder):
    started = Services(place, language, folder)
    yield started
    started.end()


@pytest.fixture
def mirror(place, services):
    with Mirror(place) as mirror:
        services.prefix = mirror.prefix
        yield mirror
        services.end()


@pytest.fixture(scope="session")
def installed_java_client(tmp_path_factory):
    clone = tmp_path_factory.mktemp("clone")
    install_client(clone)
    return clone
