"""One audited system per file, and probes that use it through each client."""

import pathlib
import secrets

import pytest

from audit import Books
from fixtures import folder_of
from harness import Place
from leasectl import small_topics
from maven import install_client
from mirror import Mirror
from services import Services

HERE = pathlib.Path(__file__).resolve().parent


@pytest.fixture(scope="module")
def place(request, postgres, kafka, build):
    place = Place(postgres, kafka, build, folder_of(request, build))
    try:
        place.ctl("migrate")
        place.database.query((HERE.parents[1] / "sql/gate/gate.sql").read_text(encoding="utf-8"))
        place.database.query("GRANT USAGE ON SCHEMA lease_gate TO lease_reader")
        place.database.query("GRANT SELECT ON ALL TABLES IN SCHEMA lease_gate TO lease_reader")
        place.database.query("GRANT SELECT ON ALL SEQUENCES IN SCHEMA lease_gate TO lease_reader")
        small_topics(place).coordinator().start()
        yield place
        place.wait_idle()
        found = Books(place).audit()
        assert found.code == 0, found
    finally:
        place.close()


@pytest.fixture
def name():
    """A lease name that no other test in the file uses."""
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
