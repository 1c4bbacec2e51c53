"""The tests that need no server. The kit is the coordinator, and SQLite the database."""

import gc
import importlib.util
import sqlite3
import tempfile
from pathlib import Path

import pytest

if missing := [name for name in ("confluent_kafka", "sqlalchemy") if not importlib.util.find_spec(name)]:
    raise pytest.UsageError(f"{' and '.join(missing)} must be installed: in clients/python, run pip install '.[test]'")


def pytest_collection():
    """By default, the garbage collector would take a tenth of the time."""
    gc.set_threshold(30_000)


@pytest.fixture
def tmp_path(tmp_path_factory):
    """pytest's own fixture lists the folders of all earlier tests, to find a free number."""
    return Path(tempfile.mkdtemp(dir=tmp_path_factory.getbasetemp()))


@pytest.fixture
def payroll(tmp_path):
    from payroll import payroll_on

    def connect(**options):
        connection = sqlite3.connect(tmp_path / "shop.db", **options)
        connection.executescript("PRAGMA synchronous = OFF; PRAGMA journal_mode = MEMORY")
        return connection

    with payroll_on(connect, "COLLATE NOCASE") as payroll:
        yield payroll


@pytest.fixture
def released(payroll):
    payroll.seal("ann 70")
    payroll.release()
    return payroll


@pytest.fixture
def engine(payroll):
    import sqlalchemy

    return sqlalchemy.create_engine("sqlite://", creator=payroll.connect, poolclass=sqlalchemy.NullPool)


@pytest.fixture
def site(tmp_path, monkeypatch):
    from file_site import FileSite

    from leasehold.testing import Kit

    # A report is sized for millions of files: each partition is a temporary file, and each filter takes 16 MB.
    monkeypatch.setattr("leasehold._files.inventory._PARTITIONS", 3)
    monkeypatch.setattr("leasehold._files.spool._BITS", 1 << 18)
    with Kit() as kit:
        yield FileSite(tmp_path, kit)
