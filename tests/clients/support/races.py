"""Edits against runs that pin their rows, through a coordinator and any of holders.py.

The checks use only what the clients saw and when, and none of the guard's tables.
"""

import contextlib
import itertools
import os
import random
import secrets
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

from frameworks import leasehold
from holders import StoppedError
from shops import run_on
from waiting import eventually, pause

LEVELS = ["READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE"]
EDITS = [
    "UPDATE contract SET rate = rate + 1 WHERE id = {0}",
    "DELETE FROM contract WHERE id = {0}",
    "INSERT INTO share VALUES ({0} + 5, {0}, 'bo')",
    "UPDATE share SET payee = 'bo' WHERE id = {0}",
    "DELETE FROM share WHERE id = {0}",
    "UPDATE share SET contract_id = {0} + 1 WHERE id = {0}",
    "UPDATE share SET contract_id = {0} WHERE id = {0} + 1",
]
CONTRACTS, HOLDERS, EDITORS = 8, 3, 2


def new_chance():
    seed = int(os.environ.get("LEASE_TEST_SEED", random.randrange(2**32)))
    print("LEASE_TEST_SEED", seed)
    return random.Random(seed)


def levels_of(shop):
    return LEVELS + ["READ UNCOMMITTED"] * (shop.dialect == "mysql")


def begin(shop, connection, level):
    if shop.dialect == "mysql":
        run_on(connection, f"SET TRANSACTION ISOLATION LEVEL {level}")
    run_on(connection, "BEGIN" if shop.dialect == "mysql" else f"BEGIN ISOLATION LEVEL {level}")


def reading(contracts):
    join = "contract c LEFT JOIN share s ON s.contract_id = c.id"
    return f"SELECT c.id, rate, s.id, payee FROM {join} WHERE c.id IN ({', '.join(map(str, contracts))}) ORDER BY 1, 3"


def interleavings(shop):
    """The editor's isolation level, its edit, whether the whole table is pinned, who is first, and an old snapshot."""
    return list(itertools.product(levels_of(shop), EDITS, [False, True], ["edit", "run"], [False, True]))


@contextlib.contextmanager
def pin_outcomes():
    """Collects what the database answers to the Python client, which tells a test that a start is waiting."""
    outcomes, call = [], leasehold._basis.pin.Pin._call

    def note(*arguments, **options):
        outcomes.append((answer := call(*arguments, **options))[0])
        return answer

    with mock.patch.object(leasehold._basis.pin.Pin, "_call", note):
        yield outcomes


@contextlib.contextmanager
def watching_for_busy(shop):
    """Yields a function that tells whether the database has since answered `busy` to a start."""
    with contextlib.closing(shop.connect()) as connection:
        if shop.dialect == "mysql":
            signals = "SHOW GLOBAL STATUS LIKE 'Com_signal'"
            before = run_on(connection, signals)
            yield lambda: run_on(connection, signals) != before
        else:  # the only part is sent again
            ((since,),), starts = run_on(connection, "SELECT now()"), set()
            calls = (
                "SELECT query_start FROM pg_stat_activity WHERE datname = current_database() AND query ~ 'pin_[r]ows'"
            )
            yield lambda: starts.update(run_on(connection, f"{calls} AND query_start > '{since}'")) or len(starts) > 1


def interleave(holder, shop, cases, chance):
    with contextlib.closing(shop.connect()) as editor:
        for case in cases:
            interleave_once(holder, shop, editor, case, chance)


def interleave_once(holder, shop, editor, case, chance):
    level, edit, is_table, first, has_old_snapshot = case
    contract, name = shop.contract(), secrets.token_hex(8)
    edit, is_deleted = edit.format(contract), edit.startswith("DELETE FROM contract")
    if is_deleted:
        run_on(editor, f"DELETE FROM share WHERE id = {contract}")

    def start():
        return holder.run(name, [f"contract/{'*' if is_table else contract}"], chance, wait=60)

    def read_in_a_run():
        with start() as run, run.transaction() as execute:
            return execute(reading([contract]))

    begin(shop, editor, level)
    if has_old_snapshot:
        run_on(editor, "SELECT count(*) FROM album")
    if first == "edit":
        run_on(editor, edit)
        with watching_for_busy(shop) as was_busy, ThreadPoolExecutor(1) as pool:
            starting = pool.submit(read_in_a_run)
            try:
                eventually(lambda: was_busy() or starting.done(), 60, "the start has met the edit")
                assert not starting.done(), (case, starting.exception())
            finally:
                run_on(editor, "COMMIT")
        if is_deleted and not is_table:
            assert starting.exception().cause == "unknown", case
        else:
            assert starting.result() == shop.query(reading([contract])), case
        return
    before = shop.query(reading([contract]))
    with start() as run:
        try:
            run_on(editor, edit)
        except editor.Error as error:
            is_conflict = getattr(error, "pgcode", None) == "40001" or error.args[0] == 1020
            has_met_run = level != "READ COMMITTED" and "lease.stamp_is_live" in str(error)  # as it was updated
            assert leasehold.RowLeased.find(error) or (is_conflict and (has_old_snapshot or has_met_run)), (case, error)
        finally:
            run_on(editor, "COMMIT")
        with run.transaction() as execute:
            assert execute(reading([contract])) == before, case
    run_on(editor, edit)


class Race:
    """Editors and holders at random. A holder's run may be cancelled, revoked or left to expire at any step.

    `operator` is the Python client that cancels.
    """

    def __init__(self, holder, operator, shop, chance):
        self.holder, self.operator, self.shop, self.chance = holder, operator, shop, chance
        self.contracts = [shop.contract() for _ in range(CONTRACTS)]
        self.edits = []  # when the commit was sent, when it was acknowledged, and the contracts that it changed
        self.claims = []  # from when to when a holder was told that its contracts were unchanged, and its readings
        self.counts, self.committed, self.fences = Counter(), Counter(), set()
        self._numbers, self._is_over = itertools.count(self.contracts[0] * 10**5), False

    def play(self, is_enough):
        parts = [self.edit] * EDITORS + [self.hold] * HOLDERS
        with ThreadPoolExecutor(len(parts)) as pool:
            players = [pool.submit(part, random.Random(self.chance.random())) for part in parts]
            try:
                eventually(lambda: is_enough(self) or any(one.done() for one in players), 600, "enough", every=0.2)
            finally:
                self._is_over = True
        for player in players:
            player.result()
        print(dict(self.counts))
        return self

    def has_seen(self, claims):
        return len(self.claims) >= claims and all(self.counts[one] for one in ("edit", "RowLeased", "LeaseLost"))

    def wrong_claims(self):
        def is_wrong(since, until, contracts, readings):
            has_edit = any(since < sent and done < until and contracts & changed for sent, done, changed in self.edits)
            return has_edit or readings.count(readings[0]) < len(readings)

        return [claim for claim in list(self.claims) if is_wrong(*claim)]

    def check(self):
        assert not self.wrong_claims()
        stored = Counter(fence for (fence,) in self.shop.query("SELECT fence FROM payout") if fence in self.fences)
        assert stored == self.committed

    def edit(self, chance):
        with contextlib.closing(self.shop.connect()) as editor:
            while not self._is_over:
                pause(chance.random() * 0.05)
                try:
                    self._edit_once(editor, chance)
                except editor.Error as error:
                    self.counts["RowLeased" if leasehold.RowLeased.find(error) else "edit conflict"] += 1
                    run_on(editor, "ROLLBACK")

    def _edit_once(self, editor, chance):
        begin(self.shop, editor, chance.choice(levels_of(self.shop)))
        if chance.random() < 0.4:
            run_on(editor, "SELECT count(*) FROM album")
            pause(chance.random() * 0.05)
        (a, b), number = chance.sample(self.contracts, 2), next(self._numbers)
        ((share,),) = run_on(editor, f"SELECT coalesce(max(id), 0) FROM share WHERE contract_id = {a}")
        statement, changed = chance.choice(
            [
                (f"UPDATE contract SET rate = {number} WHERE id = {a}", {a}),
                (f"INSERT INTO share VALUES ({number}, {a}, 'bo')", {a}),
                (f"DELETE FROM share WHERE id = {share} AND contract_id = {a}", {a}),
                (f"UPDATE share SET contract_id = {b} WHERE id = {share} AND contract_id = {a}", {a, b}),
            ]
        )
        with editor.cursor() as cursor:
            cursor.execute(statement)
            is_kept = cursor.rowcount > 0 and chance.random() < 0.8
        pause(chance.random() * 0.02)
        sent = time.monotonic()
        run_on(editor, "COMMIT" if is_kept else "ROLLBACK")
        if is_kept:
            self.edits.append((sent, time.monotonic(), changed))
            self.counts["edit"] += 1

    def hold(self, chance):
        while not self._is_over:
            try:
                self._hold_once(chance)
            except StoppedError as error:
                self.counts[error.cause] += 1
            pause(chance.random() * 0.1)

    def _hold_once(self, chance):
        is_table, stalls, name = chance.random() < 0.05, chance.random() < 0.1, secrets.token_hex(8)
        contracts = set(self.contracts if is_table else chance.sample(self.contracts, 2))
        resources = ["contract/*"] if is_table else [f"contract/{one}" for one in contracts]
        with self.holder.run(name, resources, chance, stalls=stalls) as run:
            since, readings = time.monotonic(), [self.shop.query(reading(contracts))]
            self.fences.add(run.fence)
            for _ in range(3):
                self._disturb(name, chance)
                with run.transaction() as execute:
                    execute(f"INSERT INTO payout (fence) VALUES ({run.fence})")
                    pause(chance.choice([0, 0, 0.05, 1 if stalls else 0]))
                    readings.append(self.shop.query(reading(contracts)))
                    until = time.monotonic()
                self.committed[run.fence] += 1
                self.claims.append((since, until, contracts, list(readings)))
            self._disturb(name, chance)
            pause(1.2 if stalls else 0)
            readings.append(self.shop.query(reading(contracts)))
            until = time.monotonic()
        self.claims.append((since, until, contracts, readings))
        self.counts["finished"] += 1

    def _disturb(self, name, chance):
        """The holder is not told. It learns of a cancel at its next renewal."""
        fault = chance.choice(["cancel", "revoke", *[None] * 12])
        if fault == "cancel":
            with contextlib.suppress(leasehold.Final):  # it was cancelled before
                self.operator.cancel("settlement", name)
        elif fault == "revoke":
            self.shop.revoke(f"settlement/{name}")
        pause(chance.random() * (0.5 if fault else 0.02))
