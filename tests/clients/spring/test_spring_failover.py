# ctest: LABEL clients,failover,slow TIMEOUT 900 TAKES 30
"""The application's database fails over, and the pool keeps its connections to the former primary."""

import contextlib

from applications import Application
from java_client import jdbc_url
from pins.test_pins_failover import PostgresqlPair
from postgres import Database
from proxy import Proxy
from test_spring_pins import TABLES


def test_promoted_server__without_the_pin_commits_nothing_over_an_edit(place, name):
    with contextlib.ExitStack() as parts:
        pair = PostgresqlPair(parts)
        old = pair.primary.create_database()
        new = Database(pair.replica, old.name)
        old.query("; ".join(TABLES))
        old.query("INSERT INTO contract VALUES (%s, 70)", [name])
        place.ctl("guard", "add", "contract", "--type", "contract", "--columns", "rate", "--app-database", old.uri())
        pair.stop_replicating()
        address = parts.enter_context(contextlib.closing(Proxy("127.0.0.1", pair.primary.port, False).start()))
        url = jdbc_url(f"{old.conninfo} port={address.port}")
        properties = {"leasehold.database": "dataSource", "spring.datasource.hikari.minimum-idle": 5}
        app = parts.enter_context(Application(place, "jdbc", database=(old.query, url), properties=properties))
        with app.waiting(name, "run(tx(pay) wait helper(pay))") as answer:
            address.target = ("127.0.0.1", pair.replica.port)
            new.query("UPDATE contract SET rate = 10")
        assert (answer["error"], new.query("SELECT rate FROM payout")) == ("LeaseLost", [])
