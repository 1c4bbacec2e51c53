"""Many files, eight workers, and an hour of trouble in a minute: in the end the files, the quota and the results are as if one careful
worker had done each item once. And with any one of the protections taken away, the books show it: they are no formality.

The size, the time and the seed can be given: LEASE_TEST_FILES, LEASE_TEST_SECONDS, LEASE_TEST_SEED.
"""
import os
import random

import pytest

import books_files
from chaos import KIND, Storm
from fileserver import FileServer

FILES = int(os.environ.get("LEASE_TEST_FILES", "10000"))
SECONDS = float(os.environ.get("LEASE_TEST_SECONDS", "30"))
ACCOUNTS = 20
MISSING = 5       # in a thousand: gone from the disk before anybody asked


@pytest.fixture(name="chance")
def fixture_chance():
    seed = int(os.environ.get("LEASE_TEST_SEED", "0")) or random.randrange(1, 10 ** 6)
    print(f"seed {seed} (LEASE_TEST_SEED)")
    return random.Random(seed)


@pytest.fixture(name="files")
def fixture_files(postgres, folder):
    database = postgres.create_database("files")
    yield FileServer(database, folder / "root").load()
    database.drop()


@pytest.fixture(name="storm")
def fixture_storm(place, files, chance):
    storm = Storm(place, files, chance)
    place.database.query("UPDATE lease.kind SET attempts_max = 1000, backoff_base_ms = 50, backoff_max_ms = 500 WHERE kind = %s", (KIND,))
    yield storm
    storm.close()


def add_files(files, chance, count, surely=None):
    """Returns the names of those that are to be removed: nine in ten. `surely`: so many of them are removed in any case; only of these some are missing."""
    for account in range(ACCOUNTS):
        files.open_account(f"a{account}")
    rows = [(f"f{number}", f"a{number % ACCOUNTS}", chance.randrange(1, 10 ** 7)) for number in range(count * 10 // 9)]
    files.add_many(rows)
    for file, account, _ in chance.sample(rows[:surely or count], (surely or count) * MISSING // 1000):
        os.unlink(os.path.join(files.root, files.name_of(file, account)))
    return [file for file, _, _ in rows[:count]]


def told_of_losses(storm):
    return sum(worker.child.log_tail(10 ** 6).count('event="lease lost"') for worker in storm.workers)


def test_ten_thousand_files_in_a_storm__each_is_removed_and_settled_once(storm, files, chance):
    items = add_files(files, chance, FILES)
    storm.add_unfenced(3)
    storm.start(workers=8)
    storm.run(items, SECONDS)
    storm.heal()
    storm.wait_for(len(items), 300)
    assert storm.stop(), "a worker did not end in order"
    assert not storm.check()
    found = books_files.summary(storm.files_found())
    lapsed, stale = (storm.place.database.value("SELECT count(*) FROM lease.timeline WHERE event = %s", (event,)) for event in ("lapsed", "stale"))
    latecomer, forger = storm.latecomer, storm.forger
    print(f"{found}; faults {dict(storm.faults)}; {lapsed} leases lapsed, workers were told of {told_of_losses(storm)} losses;"
          f" {latecomer.tried} late and {forger.tried} forged commands, {stale} stale in all; at the gate: {dict(latecomer.refused)}")
    assert found["final"] == {"finished": len(items)}
    assert lapsed > 0 and stale > 0 and latecomer.refused["stale"] > 0, "nobody was replaced: that was no storm"


# ---- each protection taken away ----

def replace_in(database, function, old, new):
    """Writes a function anew with one thing changed."""
    text = database.value("SELECT pg_get_functiondef(%s::regproc)", (function,))
    assert text.count(old) == 1, f"{function} has {text.count(old)} times {old!r}"
    database.query(text.replace(old, new))


FITS = "c.fence = l.fence AND c.claim_id = l.claim_id AND c.holder = l.holder AND c.token_fits"


def without_fence(storm):
    """A finish counts if its token is genuine, of whichever grant."""
    replace_in(storm.place.database, "lease.grant_fits", FITS, "c.token_fits")


def without_token(storm):
    replace_in(storm.place.database, "lease.grant_fits", " AND c.token_fits", "")


def without_gate(storm):
    database = storm.files.database
    database.query("ALTER FUNCTION lease_gate.admit(text, bigint, uuid, text) RENAME TO admit_no_more")
    database.query("CREATE FUNCTION lease_gate.admit(resource text, fence bigint, claim_id uuid, effect text DEFAULT NULL) RETURNS text"
                   " LANGUAGE sql AS $$ SELECT CASE WHEN lease_gate.admit_no_more($1, $2, $3, $4) = 'duplicate' THEN 'duplicate' ELSE 'admit' END $$")


def without_null_expiry(storm):
    """What has no expiry is taken for expired, where the reaper comes across it; it does not before."""
    database = storm.place.database
    database.query("UPDATE lease.lease SET check_at = now() WHERE lease_until IS NULL AND state = 'held'")
    assert database.value("SELECT turned FROM lease.reap(1000)") == 0
    replace_in(database, "lease.expire_due", "l.lease_until <= p_batch.at", "coalesce(l.lease_until <= p_batch.at, true)")


BATCH, REPLACED_MIN = 400, 25      # faults come until so many were replaced, who then do harm; in five batches of items, that happens

WITHOUT = [(without_fence, {"I3"}), (without_token, {"I3"}), (without_gate, {"D5"}), (without_null_expiry, {"I8"})]


@pytest.mark.parametrize("take_away, expected", WITHOUT, ids=[one.__name__ for one, _ in WITHOUT])
def test_the_books_show_when_a_protection_is_missing(storm, files, chance, take_away, expected):
    items = add_files(files, chance, 5 * BATCH, BATCH)
    storm.add_unfenced(3)
    take_away(storm)
    storm.start(workers=4, coordinators=1)
    for first in range(0, len(items), BATCH):
        storm.run(items[first:first + BATCH], 6)
        if len(storm.latecomer.woken) >= REPLACED_MIN:
            break
    storm.heal()
    storm.settle(20)
    broken = storm.check()
    assert expected <= set(broken), f"{take_away.__name__}: {broken}"
    print(f"{take_away.__name__}: {len(storm.latecomer.woken)} were replaced; {broken}")


@pytest.mark.parametrize("incarnation, expected", [(None, set()), ("0123456789abcdef", {"D7"})])
def test_a_restarted_worker_is_not_taken_for_the_one_that_died(storm, files, chance, incarnation, expected):
    """With the same name in every life, what it asks for was granted to the one before, and the items wait for ever."""
    items = add_files(files, chance, 220)
    storm.start(workers=1, coordinators=1, people=False, worker_environment={"LEASE_TEST_INCARNATION": incarnation} if incarnation else None)
    storm.request(items[:200])
    storm.wait_for(200, 120)
    for worker in storm.workers:
        worker.kill()
        worker.start()
    storm.request(items[200:])
    if expected:
        storm.settle(20)
    else:                         # some are granted to the one that died, and come when that has lapsed: a pause is no end
        storm.wait_for(220, 120)
        assert storm.stop(), "a worker did not end in order"
    broken = storm.check()
    assert expected == {name for name in broken if name == "D7"}, broken
    assert expected or not broken
