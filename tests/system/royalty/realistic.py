"""One settlement of realistic size over guarded tables, while an operator keeps trying to change rates, as an application does, in batches, and by psql. By hand;
takes minutes:

    .venv/bin/python tools/local/system.py run -- .venv/bin/python tests/system/royalty/realistic.py [CONTRACTS [SALES]]

100,000 contracts and 5,000,000 sales unless said otherwise. Prints figures; ends with an error if the total is not SQL's to the last
decimal, if an edit was let in before the settlement had ended, or if one was refused afterwards.
"""
import itertools
import os
import random
import re
import shutil
import subprocess
import sys
import threading
import time

import psycopg2

import harness
from leasectl import small_topics
from royalty import TABLES, LeaseRoyalty, Royalty
from waiting import eventually

EVERY = 0.05        # seconds between edits
BATCH = 100
TTL_MS = 60000


class Operator:
    """Tries to change rates of random contracts, all the time, each way in turn. `outcomes`: (when, SQLSTATE or None, seconds)."""

    def __init__(self, royalty, contracts):
        self.conninfo = royalty.database.conninfo
        self.contracts = {kind: [contract for one, contract in contracts if one == kind] for kind in TABLES}
        self.outcomes = []
        self.is_over = threading.Event()
        self.thread = threading.Thread(target=self._work, daemon=True)

    def _by_application(self, cursor, table, contracts):
        return self._by_batch(cursor, table, contracts[:1])

    def _by_batch(self, cursor, table, contracts):
        try:
            cursor.execute(f"UPDATE {table} SET rate = 1 - rate WHERE contract = ANY (%s)", (contracts,))
            return None
        except psycopg2.Error as error:
            return error.pgcode

    def _by_psql(self, _cursor, table, contracts):
        done = subprocess.run(["psql", self.conninfo, "-qX", "-v", "VERBOSITY=sqlstate", "-v", f"contract={contracts[0]}"], stdout=subprocess.DEVNULL, stderr=subprocess.PIPE,
                              input=f"UPDATE {table} SET rate = 1 - rate WHERE contract = :'contract';", text=True, timeout=60, check=False)
        refused = re.match(r"ERROR:  (\w{5})$", done.stderr)
        assert refused or not done.stderr, done.stderr
        return refused and refused[1]

    def _work(self):
        connection = psycopg2.connect(self.conninfo)
        connection.autocommit = True
        chance = random.Random(1)
        with connection.cursor() as cursor:
            for way in itertools.cycle((self._by_application, self._by_batch, self._by_psql)):
                if self.is_over.wait(EVERY):
                    return
                kind = chance.choice([kind for kind, contracts in self.contracts.items() if contracts])
                begun = time.monotonic()
                code = way(cursor, TABLES[kind], chance.choices(self.contracts[kind], k=BATCH))
                self.outcomes.append((begun, code, time.monotonic() - begun))

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.is_over.set()
        self.thread.join(30)


def timed(what, act):
    begun = time.monotonic()
    result = act()
    print(f"{what}: {time.monotonic() - begun:.1f} s", flush=True)
    return result


def moment_of(run, event, limit=3600):
    run.says(f"event={event}", limit)
    return time.monotonic()


def settle(place, royalty, contracts, sales):
    timed(f"{contracts:,} contracts and {sales:,} sales are made", lambda: royalty.generate(1, contracts, sales))
    royalty.database.query("ANALYZE")
    timed("the three tables are guarded", royalty.guard)
    right = timed("SQL computes the total", royalty.right_total)
    names = royalty.database.query("SELECT type, contract FROM royalty.contract")
    begun = time.monotonic()
    run = LeaseRoyalty(place, royalty, "realistic", ttl_ms=TTL_MS, log_level="info").start()
    started = moment_of(run, "started")
    with Operator(royalty, names) as operator:
        status, said = run.wait(3600)
        ended = time.monotonic()
        eventually(lambda: len(edits_after(operator, ended)) >= 5, 60, "edits after the end")
    meanwhile = [outcome for outcome in operator.outcomes if outcome[0] + outcome[2] < moment_before_end(royalty, ended)]
    print(f"start over all contracts, guarded: {started - begun:.1f} s; computed and finished: {ended - started:.1f} s,"
          f" {sales / (ended - started):,.0f} sales/s; {said['lines']:,} lines, total {said['total']}, basis {said['basis']}")
    slowest = max((seconds for _, _, seconds in meanwhile), default=0)
    print(f"{len(meanwhile)} edits meanwhile: {sorted({code for _, code, _ in meanwhile}, key=str)}, slowest {slowest * 1000:.0f} ms;"
          f" afterwards: {edits_after(operator, ended)}")
    assert (status, said["total"], said["basis"]) == (0, str(right), "unchanged"), (status, said, right, run.log()[-2000:])
    assert {code for _, code, _ in meanwhile} == {"LE010"}
    assert set(edits_after(operator, ended)) == {None}


def edits_after(operator, moment):
    return [code for at, code, _ in list(operator.outcomes) if at > moment]


def moment_before_end(royalty, ended):
    """When the lease was finished, by this process's clock, a little early."""
    ago = royalty.database.value("SELECT extract(epoch FROM clock_timestamp() - ended_at)::float FROM lease.leases WHERE lease = 'realistic'")
    return min(ended, time.monotonic() - ago - 0.1)


def main(words):
    contracts, sales = (int(word) for word in (words + ["100000", "5000000"][len(words):])[:2])
    folder = os.path.join(os.environ["LEASE_TEST_BIN"], "test-files", "realistic")
    shutil.rmtree(folder, ignore_errors=True)       # the log of an earlier run says that it has started
    place = harness.Place(harness.GivenPostgres(os.environ["LEASE_TEST_DATABASE"]), harness.GivenKafka(os.environ["LEASE_TEST_BROKERS"]),
                          os.environ["LEASE_TEST_BIN"], folder)
    try:
        place.ctl("migrate")
        small_topics(place)
        place.coordinator().start()
        settle(place, Royalty(place.database).load(), contracts, sales)
    finally:
        place.close()


if __name__ == "__main__":
    main(sys.argv[1:])
