"""A watched query's result never differs under `unchanged`, over random schemas, edits, cascades and DDL.

The checker reads the rows themselves on a connection of its own. Replay with LEASE_TEST_SEED.
"""

import contextlib
import os
import random
from collections import Counter

import pytest

from frameworks import client_of, leasehold, stack_of
from shops import run_on, shop_on

SCHEMAS, RUNS = 12, 8
VALUES = {
    "int": ["0", "1", "-1", "70", "NULL"],
    "decimal(20, 6)": ["0.7", "0.700001", "12345678901234.000001", "12345678901234.000002", "NULL"],
    "double precision": ["0.1", "0.10000000000000002", "1e300", "NULL"],
    "varchar(20)": ["''", "' '", "'a'", "'A'", "'a '", "'정산'", "'a,b'", "'\"'", "'NULL'", "NULL"],
    "date": ["'2026-06-30'", "'2026-07-01'", "NULL"],
}
ACTIONS = ["ON DELETE CASCADE ON UPDATE CASCADE", "ON DELETE SET NULL ON UPDATE CASCADE", "ON DELETE CASCADE"]


class Schema:
    """Tables that each refer to an earlier one, and a view."""

    def __init__(self, chance, prefix):
        self.chance, self.view = chance, f"{prefix}_view"
        self.types = {f"{prefix}_{at}": chance.choices(list(VALUES), k=2) for at in range(chance.randint(2, 4))}
        self.tables = list(self.types)
        self.parents = {table: chance.choice(self.tables[:at]) for at, table in enumerate(self.tables) if at}

    def statements(self):
        for table, (a, b) in self.types.items():
            parent = self.parents.get(table)
            link = f", FOREIGN KEY (up) REFERENCES {parent} (id) {self.chance.choice(ACTIONS)}" if parent else ""
            yield f"CREATE TABLE {table} (id int PRIMARY KEY, up int, a {a}, b {b}{link})"
            yield from (self.insert(table, number) for number in range(1, 6))
        yield f"CREATE VIEW {self.view} AS SELECT id, up FROM {self.tables[0]}"

    def insert(self, table, number):
        a, b = (self.chance.choice(VALUES[one]) for one in self.types[table])
        return f"INSERT INTO {table} (id, up, a, b) VALUES ({number}, {self.chance.randint(1, 5)}, {a}, {b})"

    def query(self):
        child = self.chance.choice(list(self.parents))
        parent = self.parents[child]
        return self.chance.choice(
            [
                f"SELECT * FROM {child}",
                f"SELECT a, b FROM {parent} WHERE id <= 3",
                f"SELECT up FROM {child}",
                f"SELECT p.a, c.a FROM {parent} p LEFT JOIN {child} c ON c.up = p.id",
                f"SELECT up, count(a) FROM {child} GROUP BY up",
                f"SELECT * FROM {parent} p WHERE NOT EXISTS (SELECT 1 FROM {child} c WHERE c.up = p.id)",
                f"SELECT * FROM {self.view}",
            ]
        )

    def change(self):
        table, number = self.chance.choice(self.tables), self.chance.randint(1, 6)
        value = self.chance.choice(VALUES[self.types[table][0]])
        edits = [
            f"UPDATE {table} SET a = {value} WHERE id = {number}",
            f"UPDATE {table} SET a = a",
            f"UPDATE {table} SET id = id + 10 WHERE id = {number}",
            f"UPDATE {table} SET up = {self.chance.randint(1, 5)} WHERE id = {number}",
            f"DELETE FROM {table} WHERE id = {number}",
            self.insert(table, number + 5),
        ]
        migrations = [
            f"TRUNCATE {table}",
            f"ALTER TABLE {table} ADD COLUMN c{number} int DEFAULT {number}",
            f"ALTER TABLE {table} DROP COLUMN b",
            f"ALTER TABLE {table} RENAME COLUMN a TO renamed",
            f"CREATE INDEX {table}_by_{number} ON {table} (up)",
            f"CREATE OR REPLACE VIEW {self.view} AS SELECT id, up FROM {table} WHERE id <> {number}",
        ]
        return self.chance.choice(edits if self.chance.random() < 0.75 else migrations)


@pytest.mark.parametrize("server", ["postgresql", "mariadb"])
def test_unchanged__means_that_the_result_is_the_same(request, place, server):
    seed = int(os.environ.get("LEASE_TEST_SEED", random.randrange(2**32)))
    print("LEASE_TEST_SEED", seed)
    chance, expected, committed = random.Random(seed), {}, set()

    def attempt(statement):
        """The rows in any order, or None after an error."""
        with contextlib.suppress(admin.Error):
            return Counter(map(repr, run_on(admin, statement)))

    def play(name, schema, query):
        before, writes = attempt(query), chance.random() < 0.5
        stacks = stack_of(shop, chance.choice(["django", "sqlalchemy", "driver"]))
        with stacks as stack, contextlib.suppress(leasehold.BasisChanged):
            with client.run("settlement", name, database=stack.database, watch=query) as run:
                for _ in range(chance.randint(1, 3)):
                    print(name, query, "under", change := schema.change())
                    attempt(change)
                if attempt(query) == before:
                    expected[name] = "unchanged"
                    committed.update([(run.fence,)] if writes else [])
                elif not writes:
                    expected[name] = "changed"
                if writes:
                    with stack.transaction(run):
                        stack.execute(f"INSERT INTO payout (fence) VALUES ({run.fence})")

    with shop_on(server, request) as shop, contextlib.closing(shop.connect()) as admin, client_of(place) as client:
        for number in range(SCHEMAS):
            schema = Schema(chance, f"t{number}")
            for statement in schema.statements():
                run_on(admin, statement)
            for at in range(RUNS):
                if attempt(query := schema.query()) is not None:
                    play(f"{server}-{number}-{at}", schema, query)
        assert set(shop.query("SELECT fence FROM payout")) == committed
    place.wait_idle()
    results = [one for one in place.reader("lease.results").read_all() if one.outcome == "finished"]
    assert {one.key.decode(): one.value["basis"] for one in results if one.key.decode().startswith(server)} == expected
    assert set(expected.values()) == {"changed", "unchanged"}
