"""The application's database fails over, and the pool keeps its connections to the former primary."""

import contextlib
import functools

import pytest

from applications import Application
from java_client import jdbc_url
from postgres import Database
from postgresql_pair import PostgresqlPair
from proxy import Proxy
from services import result_of
from spring_pins import TABLES


@pytest.fixture(name="cluster")
def fixture_cluster(place, name):
    """The application, the database on each server, and a function that moves the address."""
    with contextlib.ExitStack() as parts:
        pair = PostgresqlPair(parts)
        old = pair.primary.create_database()
        old.query("; ".join(TABLES))
        old.query("INSERT INTO contract VALUES (%s, 70)", [name])
        place.ctl("guard", "add", "contract", "--type", "contract", "--columns", "rate", "--app-database", old.uri())
        pair.stop_replicating()
        address = parts.enter_context(contextlib.closing(Proxy("127.0.0.1", pair.primary.port, False).start()))
        url = jdbc_url(f"{old.conninfo} port={address.port}")
        properties = {"leasehold.database": "dataSource", "spring.datasource.hikari.minimum-idle": 5}
        app = parts.enter_context(Application(place, "jdbc", database=(old.query, url), properties=properties))
        move = functools.partial(setattr, address, "target", ("127.0.0.1", pair.replica.port))
        yield app, old, Database(pair.replica, old.name), move


def test_promoted_server__without_the_pin_commits_nothing_over_an_edit(cluster, name):
    app, _, new, move = cluster
    with app.waiting(name, "run(tx(pay) wait helper(pay))") as answer:
        move()
        new.query("UPDATE contract SET rate = 10")
    assert (answer["error"], new.query("SELECT rate FROM payout")) == ("LeaseLost", [])


def test_output__that_only_the_former_primary_has_gives_no_unchanged_finish(place, cluster, name):
    app, old, new, move = cluster
    with app.waiting(name, "run(tx(pay) wait)") as answer:
        move()
    assert [len(server.query("TABLE payout")) for server in (old, new)] == [1, 0]
    assert (answer["error"], result_of(place, name, "finished")["basis"]) == ("BasisChanged", "unknown")
