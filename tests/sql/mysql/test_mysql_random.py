# ctest: LABEL mariadb,slow TIMEOUT 900 TAKES 30
"""Random edits of random schemas, in a database with a pin, a guarded one without, and one without a guard.

The guard changes no statement's effect unless it refuses it, it misses no change, and it refuses only an edit of a row
that links connect to the pinned one. Replay with LEASE_TEST_SEED.
"""

import collections
import contextlib
import os
import random

import pymysql

from mysql_guard import SIGNALED, Shop

TABLES = 5
IDS = range(1, 7)
ACTIONS = [None, None, "", "ON DELETE CASCADE ON UPDATE CASCADE", "ON DELETE SET NULL"]  # None: no foreign key


class Schema:
    """Table n hangs on an earlier one by the column k<n>, which is its own if it is a child."""

    def __init__(self, draw):
        self.draw = draw
        self.links = {n: (draw.randrange(n), draw.random() < 0.65, draw.choice(ACTIONS)) for n in range(1, TABLES)}
        self.columns = {table: ["id", "v"] for table in range(TABLES)}
        for n, (parent, is_child, _) in self.links.items():
            self.columns[n if is_child else parent].append(f"k{n}")

    def create(self):
        for table, columns in self.columns.items():
            yield f"CREATE TABLE t{table} ({', '.join(f'{one} int' for one in columns)}, PRIMARY KEY (id))"
            for row in IDS[:4]:
                values = (self.draw.choice([*IDS[:4], "NULL"]) for _ in columns[1:])
                yield f"INSERT INTO t{table} VALUES ({row}, {', '.join(map(str, values))})"
        for n, (parent, is_child, action) in self.links.items():
            source, target = (n, parent) if is_child else (parent, n)
            if action is not None:
                yield f"ALTER TABLE t{source} ADD FOREIGN KEY (k{n}) REFERENCES t{target} (id) {action}"

    def guard(self):
        yield from ("t0", "--type", "t", "--columns", "v")
        for n, (parent, is_child, action) in self.links.items():
            named = f"(k{n})=t{parent}(id)" if is_child else f"(id)=t{parent}(k{n})"
            yield f"--{'child' if is_child else 'reference'}=t{n}{named * (action is None)}"

    def edit(self):
        """A statement, and its row before and after it."""
        table, row, value = self.draw.randrange(TABLES), self.draw.choice(IDS), self.draw.choice(IDS)
        column, values = self.draw.choice(self.columns[table]), self.draw.choices(IDS, k=len(self.columns[table]) - 1)
        update = f"UPDATE t{table} SET {column} = {self.draw.choice([value] * 4 + ['NULL'])} WHERE id = {row}"
        insert = f"INSERT INTO t{table} VALUES ({row}, {', '.join(map(str, values))})"
        statement = self.draw.choice([update, update, update, insert, f"DELETE FROM t{table} WHERE id = {row}"])
        return statement, (table, row), (table, value if statement == update and column == "id" else row)

    def rows(self, shop):
        return {
            table: [dict(zip(columns, row, strict=True)) for row in shop.sql(f"SELECT * FROM t{table} ORDER BY id")]
            for table, columns in self.columns.items()
        }

    def covered(self, shop, is_whole):
        """What a run reads, by table and id. A link to a missing reference still leads to that one's children."""
        rows = self.rows(shop)
        found = {0: [row for row in rows[0] if is_whole or row["id"] == 1]}
        ids, owned = {0: {row["id"] for row in found[0]}}, {0} if is_whole else set()
        for n, (parent, is_child, _) in self.links.items():
            if is_child:
                owned |= {n} if parent in owned else set()
                found[n] = [row for row in rows[n] if n in owned or row[f"k{n}"] in ids[parent]]
                ids[n] = {row["id"] for row in found[n]}
            else:
                ids[n] = {row[f"k{n}"] for row in found[parent]} - {None}
                found[n] = [row for row in rows[n] if row["id"] in ids[n]]
        return {(table, row["id"]): row for table, some in found.items() for row in some}


def outcome(shop, statement):
    try:
        shop.sql(statement)
    except pymysql.MySQLError as error:
        return error.args[0]
    return None


def play(schema, pinned, twin, plain, seen):
    is_whole, pin = schema.draw.random() < 0.3, pinned.pin()
    assert pin.open() == "intact"
    if pin.rows(None if is_whole else [1], f"t@{pinned.database.name}") == "unknown":
        return
    assert pin.seal() == "intact"
    first = schema.covered(plain, is_whole)
    # A cascade fires no trigger, so the frozen rows are known only until the first change.
    for _ in range(25):
        statement, old, new = schema.edit()
        found = outcome(pinned, statement)
        print(f"{statement};  -- {found}")
        if found != SIGNALED:
            assert found == outcome(twin, statement) == outcome(plain, statement)
            continue
        seen["refused"] += 1
        is_intact = schema.covered(plain, is_whole) == first
        for shop in (twin, plain):
            shop.sql("BEGIN")
        assert outcome(twin, statement) == outcome(plain, statement)
        assert not is_intact or old in first or new in schema.covered(plain, is_whole)
        for shop in (twin, plain):
            shop.sql("ROLLBACK")
    assert schema.rows(pinned) == schema.rows(twin) == schema.rows(plain)
    seen[basis := pin.close()] += 1
    assert basis == ("unchanged" if schema.covered(plain, is_whole) == first else "changed")


def test_random__the_guard_refuses_what_it_must_and_no_more(any_mysql_server, build):
    seed = int(os.environ.get("LEASE_TEST_SEED", random.randrange(2**32)))
    print("LEASE_TEST_SEED", seed)
    draw, seen = random.Random(seed), collections.Counter()
    for _ in range(int(os.environ.get("LEASE_TEST_SCHEMAS", "5"))):
        schema = Schema(draw)
        tables, guard = ";\n".join(schema.create()), list(schema.guard())
        print(tables, *guard)
        with contextlib.ExitStack() as stack:
            shops = [Shop(any_mysql_server.create_database(), build) for _ in range(3)]
            for shop in shops:
                stack.callback(shop.database.drop)
                shop.database.script(tables)
            for shop in shops:
                stack.callback(shop.close)
            for shop in shops[:2]:
                shop.guard(*guard)
            for _ in range(3):
                play(schema, *shops, seen)
    assert seen["refused"] and seen["unchanged"], seen
