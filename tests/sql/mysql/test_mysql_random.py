"""Random edits of random schemas, in a database with a pin, a guarded one without, and one without a guard.

The guard changes no statement's effect unless it refuses it, it admits no change, and it refuses only an edit of a row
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
STRAYS = 2


class Schema:
    """Table n hangs on an earlier one by the column k<n>, which is its own if it is a child."""

    def __init__(self, draw):
        self.draw = draw
        self.links = {n: (draw.randrange(n), draw.random() < 0.65, draw.choice(ACTIONS)) for n in range(1, TABLES)}
        self.columns = {table: ["id", "v"] for table in range(TABLES)}
        for n, (parent, is_child, _) in self.links.items():
            self.columns[n if is_child else parent].append(f"k{n}")
        # Cascading foreign keys that the guard is not told of: from v to any table, or to one outside it.
        self.columns[TABLES] = ["id", "v"]
        tables = draw.sample(range(TABLES + 1), draw.randint(0, STRAYS))
        self.strays = [(one, draw.choice([TABLES, draw.randrange(TABLES)]), draw.choice(ACTIONS[3:])) for one in tables]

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
        for source, target, action in self.strays:
            yield f"ALTER TABLE t{source} ADD FOREIGN KEY (v) REFERENCES t{target} (id) {action}"

    def guard(self):
        yield from ("t0", "--type", "t", "--columns", "v")
        for n, (parent, is_child, action) in self.links.items():
            named = f"(k{n})=t{parent}(id)" if is_child else f"(id)=t{parent}(k{n})"
            yield f"--{'child' if is_child else 'reference'}=t{n}{named * (action is None or bool(self.strays))}"

    def edit(self):
        """A statement, and its row before and after it."""
        table, row, value = self.draw.randrange(TABLES + 1), self.draw.choice(IDS), self.draw.choice(IDS)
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

    def with_sources(self, shop, covered):
        """Also the rows from which foreign keys lead to these."""
        keys = [(source, "v", target) for source, target, _ in self.strays]
        for n, (parent, is_child, action) in self.links.items():
            keys += [(n, f"k{n}", parent) if is_child else (parent, f"k{n}", n)] * bool(action)
        rows = {(table, row["id"]): row for table, some in self.rows(shop).items() for row in some}
        found, count = set(covered), 0
        while count < (count := len(found)):
            found |= {(to, rows[one][key]) for one in found & set(rows) for table, key, to in keys if table == one[0]}
        return found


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
    linked = schema.with_sources(plain, first)
    for _ in range(25):
        statement, old, new = schema.edit()
        found = outcome(pinned, statement)
        print(f"{statement};  -- {found}")
        if found != SIGNALED:
            assert found == outcome(twin, statement) == outcome(plain, statement)
            continue
        seen["refused"] += 1
        for shop in (twin, plain):
            shop.sql("BEGIN")
        assert outcome(twin, statement) == outcome(plain, statement)
        assert old in linked or new in schema.covered(plain, is_whole)
        for shop in (twin, plain):
            shop.sql("ROLLBACK")
    assert schema.rows(pinned) == schema.rows(twin) == schema.rows(plain)
    assert schema.covered(plain, is_whole) == first
    assert (pin.verify(pinned.sql), pin.close()) == ("intact", "unchanged")
    seen["unchanged"] += 1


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
