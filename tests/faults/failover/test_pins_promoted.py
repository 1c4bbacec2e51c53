"""A failover of an application's PostgreSQL under a pin."""

import contextlib
import pathlib
import uuid

import psycopg2
import pytest

from servers import Server
from system import temporary_folder

TABLE = """
CREATE TABLE deal (id int PRIMARY KEY, rate int); INSERT INTO deal VALUES (1, 70);
SELECT lease.add_guard('deal', 'deal', '{rate}');
"""


def call(server, routine, *arguments):
    return server.query(f"SELECT * FROM lease_guard.{routine}({', '.join(['%s'] * len(arguments))})", arguments)[0]


def pin(server, fence):
    grant = (fence, str(uuid.uuid4()))
    assert call(server, "open_pin", *grant, "settlement/r", "a", 600_000)[0] == "intact"
    assert call(server, "pin_rows", *grant, "deal", '["1"]')[0] == "pinned"
    return grant, call(server, "seal_pin", *grant, 1)[1]


def test_a_promoted_standby_loses_the_pin_and_takes_the_next_attempt(build):
    with temporary_folder(in_memory=True) as folder, contextlib.ExitStack() as servers:
        primary = Server(f"{folder}/primary").start()
        servers.callback(primary.stop)
        primary.query(pathlib.Path(build, "sql/guard.sql").read_text(encoding="utf-8") + TABLE)
        first, digest = pin(primary, 1)
        standby = primary.follower("standby", f"{folder}/standby")
        servers.callback(standby.stop)
        standby.has_followed(primary).promote()

        assert call(standby, "extend_pin", *first, 600_000)[0] == "lost"
        with pytest.raises(psycopg2.Error, match="^lost"):
            call(standby, "verify", *first, True)
        second, same = pin(standby, 2)
        assert same == digest
        with pytest.raises(psycopg2.Error, match="while settlement r is using it"):
            standby.query("UPDATE deal SET rate = 1")
        assert call(standby, "close_pin", *second)[0] == "unchanged"
