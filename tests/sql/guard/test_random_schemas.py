"""Random schemas, links, migrations and edits, on a guarded schema and on an unguarded copy.

With no live run, a statement has the same outcome in both. Where the check of a run's queries is clean, their results
never differ under `unchanged`. LEASE_TEST_SEED repeats a run, and LEASE_TEST_SCHEMAS makes it longer.
"""

import collections
import os
import random

import psycopg2

from contracts import edit, run_over
from label import result

KEYS = ("int", "bigint", "text", "numeric")
TABLES = 4


class Schema:
    """Tables t0 to t3. Each later one is a child or a reference of an earlier one, through the column k<its number>."""

    def __init__(self, draw):
        self.draw, self.key = draw, draw.choice(KEYS)
        self.links = {n: (draw.randrange(n), draw.choice(["child", "child", "reference"])) for n in range(1, TABLES)}
        self.declared = {n for n in self.links if draw.random() < 0.6}
        self.partitioned = {n for n in range(TABLES) if draw.random() < 0.25}

    def ends(self, number):
        """The table with the link's column, and the one that it refers to."""
        parent, role = self.links[number]
        return (number, parent) if role == "child" else (parent, number)

    def link_columns(self, table):
        return [f"k{n}" for n in self.links if self.ends(n)[0] == table]

    def value(self):
        return f"'{self.draw.randint(1, 6)}'"

    def create(self):
        for n in range(TABLES):
            links = "".join(f", {column} {self.key}" for column in self.link_columns(n))
            yield (
                f"CREATE TABLE t{n} (id {self.key} PRIMARY KEY, v int, memo text{links})"
                + " PARTITION BY LIST (id)" * (n in self.partitioned)
            )
            if n in self.partitioned:
                yield f"CREATE TABLE t{n}_a PARTITION OF t{n} FOR VALUES IN ('1', '2', '3', '4')"
            for row in range(1, 5):
                parents = "".join(f", '{self.draw.randint(1, 4)}'" for _ in self.link_columns(n))
                yield f"INSERT INTO t{n} VALUES ('{row}', {row}, NULL{parents})"
        for n in self.declared:
            source, target = self.ends(n)
            action = self.draw.choice(
                ["", "ON DELETE CASCADE ON UPDATE CASCADE", "ON DELETE SET NULL", "DEFERRABLE INITIALLY DEFERRED"]
            )
            yield f"ALTER TABLE t{source} ADD CONSTRAINT f{n} FOREIGN KEY (k{n}) REFERENCES t{target} {action}"

    def guard(self):
        named = []
        for n, (parent, role) in self.links.items():
            own, parents = (f"k{n}", "id") if role == "child" else ("id", f"k{n}")
            if n not in self.declared:
                named.append(f"lease.link('t{n}', '{{{own}}}', 't{parent}', '{{{parents}}}', '{role}')")
        return (
            f"SELECT lease.add_guard('t0', 't', "
            f"p_links => ARRAY[{', '.join(named)}]::lease.named_link[], p_reads => lease.reads(%s))"
        )

    def query(self):
        """What a run over t/1 reads."""
        parts = []
        for table in range(TABLES):
            joins, n = "", table
            while n > 0:
                source, target = self.ends(n)
                joins += f" JOIN t{self.links[n][0]} ON t{source}.k{n} = t{target}.id"
                n = self.links[n][0]
            parts.append(
                f"ARRAY(SELECT concat(t{table}.id, ':', t{table}.v) FROM t{table}{joins} WHERE t0.id = '1' ORDER BY 1)"
            )
        return "SELECT " + ", ".join(parts)

    def edit(self):
        n = self.draw.randrange(TABLES)
        column, where = (
            self.draw.choice(["v", "v", "memo", "id", *self.link_columns(n) * 2]),
            f"WHERE id = {self.value()}",
        )
        columns = ["id", "v", *self.link_columns(n)]
        insert = f"INSERT INTO t{n} ({', '.join(columns)}) VALUES ({', '.join(self.value() for _ in columns)})"
        update = f"UPDATE t{n} SET {column} = {self.value()}"
        return self.draw.choice(
            [f"{update} {where}"] * 4
            + [update, insert, insert + " ON CONFLICT (id) DO UPDATE SET v = 9", f"DELETE FROM t{n} {where}"]
        )

    def migration(self):
        n = self.draw.randrange(TABLES)
        table, column = f"ALTER TABLE t{n}", self.draw.choice(["v", "id", *self.link_columns(n)])
        return self.draw.choice(
            [
                f"{table} ADD extra int NOT NULL DEFAULT 0",
                f"{table} ALTER {column} TYPE {self.draw.choice(['bigint', 'numeric(9, 1)', 'varchar(20)'])}",
                f"{table} ALTER v TYPE int USING v::int + 1",
                f"{table} DROP {self.draw.choice(['memo', column])} {self.draw.choice(['', 'CASCADE'])}",
                f"{table} DROP v; {table} ADD v int DEFAULT 7",
                f"{table} RENAME v TO retired; {table} ADD v int DEFAULT 8",
                (
                    f"{table} RENAME {column} TO away; "
                    f"UPDATE t{n} SET away = '1' WHERE away = '2'; {table} RENAME away TO {column}"
                ),
                f"{table} RENAME TO away; {self.edit()}; ALTER TABLE away RENAME TO t{n}",
                f"{table} DROP CONSTRAINT f{self.draw.randrange(1, TABLES)}",
                f"{table} DISABLE TRIGGER USER; UPDATE t{n} SET v = '0'; {table} ENABLE TRIGGER USER",
                (
                    f"CREATE TABLE fresh (LIKE t{n} INCLUDING ALL); INSERT INTO fresh TABLE t{n}; "
                    f"{table} RENAME TO old{n}; ALTER TABLE fresh RENAME TO t{n}"
                ),
                f"CREATE TABLE t{n}_b PARTITION OF t{n} FOR VALUES IN ('5', '6')",
                (
                    f"{table} DETACH PARTITION t{n}_a; UPDATE t{n}_a SET v = '3'; "
                    f"{table} ATTACH PARTITION t{n}_a FOR VALUES IN ('1', '2', '3', '4')"
                ),
                f"TRUNCATE t{n} CASCADE; INSERT INTO t0 (id) VALUES ('1') ON CONFLICT DO NOTHING",
            ]
        )

    def statement(self):
        return self.migration() if self.draw.random() < 0.15 else self.edit()


def read(lane, query, *parameters):
    try:
        return lane.query(query, parameters or None)
    except psycopg2.Error as error:
        return error.pgcode
    finally:
        lane.rollback()


def start_run(lane, guarded, schema, name):
    """A grant under a guard whose check is clean, after a repair if it needs one."""
    for remedy in ("SELECT", "SELECT lease.repair_guard('t')"):
        edit(guarded, remedy)
        if read(guarded, "SELECT * FROM lease.query_findings(lease.reads(%s))", schema.query()) == []:
            return run_over(lane, name, schema.draw.choice(["t/1", "t/1", "t/*"]))
    return None


def play(schema, lane, guarded, copy, seen):
    for turn in range(5):
        grant = start_run(lane, guarded, schema, f"{seen['schemas']}-{turn}") if turn % 2 == 0 else None
        before = read(guarded, schema.query())
        for _ in range(10):
            statement = schema.statement()
            outcome = edit(guarded, statement)
            print(f"{statement};  -- {outcome}, {'live' if grant else 'idle'}")
            if grant and outcome in ("LE010", "LE011"):
                seen["refused"] += 1
            else:
                assert outcome == edit(copy, statement)
        after = read(guarded, schema.query())
        assert after == read(copy, schema.query())
        if grant:
            basis = result(lane, grant.says("finish"))["basis"]
            seen[basis] += 1
            assert basis == "changed" or after == before or isinstance(after, str)


def test_random__the_guard_harms_no_statement_and_misses_no_change(bare, connect):
    seed = int(os.environ.get("LEASE_TEST_SEED", random.randrange(2**32)))
    print("LEASE_TEST_SEED", seed)
    draw, seen = random.Random(seed), collections.Counter()
    lane, guarded, copy = connect(bare), connect(bare), connect(bare)
    while seen["schemas"] < int(os.environ.get("LEASE_TEST_SCHEMAS", "6")) or not seen["unchanged"] * seen["refused"]:
        seen["schemas"] += 1
        assert seen["schemas"] < 1000, seen
        schema = Schema(draw)
        tables = ";\n".join(schema.create())
        print(tables, schema.guard(), sep=";\n")
        for name, session in (("guarded", guarded), ("plain", copy)):
            session.query(
                f"DROP SCHEMA IF EXISTS {name} CASCADE; CREATE SCHEMA {name}; SET search_path = {name}; {tables}"
            )
            session.commit()
        guarded.query(schema.guard(), (schema.query(),))
        guarded.commit()
        play(schema, lane, guarded, copy, seen)
        assert edit(guarded, "SELECT lease.unguard_table('t')") is None
    print(seen)
