"""The tests that need no server. The kit is the coordinator, and SQLite the database."""

import importlib.util
import sqlite3

import pytest

if missing := [name for name in ("confluent_kafka", "sqlalchemy") if not importlib.util.find_spec(name)]:
    raise pytest.UsageError(f"{' and '.join(missing)} must be installed: in clients/python, run pip install '.[test]'")


@pytest.fixture
def payroll(tmp_path):
    from payroll import payroll_on

    def connect():
        connection = sqlite3.connect(tmp_path / "shop.db")
        connection.execute("PRAGMA synchronous = OFF")
        return connection

    with payroll_on(connect, "COLLATE NOCASE") as payroll:
        yield payroll
