"""An application's database with the standalone guard, and an attempt's pin in it."""

import json
import os
import pathlib
import secrets
import uuid

import psycopg2
import psycopg2.extensions
import pytest

import label

GUARD = pathlib.Path(os.environ.get("LEASE_TEST_BIN", "build"), "sql/guard.sql")
TYPE = "album-contract"


class Pin:
    """One attempt's calls, each in a transaction of its own."""

    fences = iter(range(1, 10**6))

    def __init__(self, lane, run="settlement/r"):
        self.lane, self.run, self.fence, self.claim = lane, run, next(Pin.fences), str(uuid.uuid4())

    def call(self, name, *arguments):
        arguments = (self.fence, self.claim, *arguments)
        (answer,) = self.lane.query(
            f"SELECT * FROM lease_guard.{name}({', '.join(['%s'] * len(arguments))})", arguments
        )
        self.lane.commit()
        self.detail = answer[1]
        return answer[0]

    def take(self, *ids):
        """Opens, pins and seals; the first refusal, or 'intact'. No ids: the whole table."""
        outcome = self.call("open_pin", self.run, "host-a", 600_000)
        if outcome == "intact":
            outcome = self.call("pin_rows", TYPE, json.dumps(ids) if ids else None)
        return self.call("seal_pin", 1) if outcome == "pinned" else outcome

    def expire(self):
        self.lane.query("UPDATE lease.pin SET lease_until = clock_timestamp() WHERE fence = %s", (self.fence,))
        self.lane.commit()

    def verify(self, lane):
        """None, with the transaction left open, or the cause."""
        try:
            lane.query("SELECT lease_guard.verify(%s, %s, true)", (self.fence, self.claim))
        except psycopg2.Error as error:
            lane.rollback()
            return error.diag.message_primary.split(":")[0] if error.pgcode == "LE101" else error.pgcode
        return None


@pytest.fixture(scope="module", name="application")
def fixture_application(server):
    database, login = server.create_database("lease_app"), f"app_{secrets.token_hex(4)}"
    database.query(f"CREATE ROLE {login} LOGIN PASSWORD 'p'; ALTER DATABASE {database.name} OWNER TO {login}")
    database.query(f"GRANT ALL ON SCHEMA public TO {login}")
    yield database, psycopg2.extensions.make_dsn(database.conninfo, user=login, password="p")
    database.drop()
    server.query(f"DROP ROLE {login}")


@pytest.fixture(name="open_session")
def fixture_open_session(application, connect):
    return lambda: connect(*application)


@pytest.fixture(name="lane")
def fixture_lane(open_session):
    lane = open_session()
    lane.query("DROP SCHEMA IF EXISTS shop, lease, lease_stamp, lease_guard CASCADE; CREATE SCHEMA shop")
    lane.query(GUARD.read_text(encoding="utf-8"))
    lane.query("ALTER ROLE CURRENT_USER SET search_path = shop; SET search_path = shop")
    lane.query(label.TABLES.replace("SCHEMA public", "SCHEMA shop") + label.GUARD.replace(", 'version'", ""))
    lane.commit()
    return lane


@pytest.fixture(name="editor")
def fixture_editor(lane, open_session):
    return open_session()
