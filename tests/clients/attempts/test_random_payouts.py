"""Payouts under random cancels, expiries, exceptions, rollbacks and kills. Replay with LEASE_TEST_SEED.

In each round, every unfinished payout makes one attempt, with a fault at a random step. The last round has no faults.
A changed rate may stop a payout, and some seeds would stop them all. So the first payout keeps its rate,
and must finish.
"""

import os
import random

import pytest

from applications import SHORT_S, Application
from services import state_of
from waiting import eventually

PAYOUTS, ROUNDS, PARTS = 42, 3, [1, 2, 3]
# A fault can take the place of `_` inside a transaction, and of `-` outside one.
FAULTS = {"-": ["cancel", "expire", "throw", "hang"]}
FAULTS["_"] = [*FAULTS["-"], "bad_sql", "doom", "rollback_only"]
ALL = "_ pay:1 _ pay:2 _ pay:3 _"
RESUMED = "run(stop_if_changed - tx(_ once:1 _ pay:1 _) - tx(once:2 _ pay:2 _) - tx(once:3 pay:3 _) -)"
CHUNKED = RESUMED.replace("stop_if_changed ", "")  # the client itself must refuse to continue at another rate
REDONE = "run(- tx(gate _ clear _) - tx(gate pay:1 _ pay:2 _) - tx(_ gate pay:3 _) -)"
# Without a gate, a loss between the commit and the finish repeats the work, so those shapes have no fault there.
SHAPES = {
    "jpa": [f"own(after_commit(-) _ once {ALL})", f"own({ALL})", f"run(- tx(_ once {ALL}) -)", RESUMED, REDONE],
    "django": [f"tx(run(_ once {ALL}) _)", f"run(- tx({ALL}))", f"run(- tx(_ once {ALL}) -)", RESUMED, REDONE],
}
SHAPES["jpa"] += [CHUNKED, CHUNKED.replace("run(", "leased(")]
SHAPES["django"] += [CHUNKED, CHUNKED]
BARE = "run(- pay_fenced:1 - pay_fenced:2 - pay_fenced:3 -)"
FENCE = """
ALTER TABLE payout ADD fence bigint;
SELECT lease.fence_table('payout');
CREATE PROCEDURE pay_fenced(p_name text, p_part int, p_fence bigint) LANGUAGE sql AS $$
  INSERT INTO payout (name, part, rate, fence) SELECT name, p_part, rate, p_fence FROM contract c
   WHERE name = p_name AND NOT EXISTS (SELECT FROM payout p WHERE p.name = c.name AND p.part = p_part) $$"""
UNFENCE = "SELECT lease.unfence_table('payout'); DROP PROCEDURE pay_fenced; ALTER TABLE payout DROP fence"


def with_fault(shape, chance, framework, keeps_rate):
    places = [at for at, letter in enumerate(shape) if letter in FAULTS and shape[at - 1] in " ("]
    chosen = chance.choice(places) if chance else None
    letters = list(shape)
    for at in places:
        faults = FAULTS[shape[at]] + (["checked"] if framework == "jpa" else [])
        if keeps_rate or shape.startswith("leased"):  # an expiry edits the rate, and `leased` has no form that stalls
            faults.remove("expire")
        letters[at] = chance.choice(faults) if at == chosen else "read"
    return "".join(letters)


def check(place, app, names):
    """Reads only the results and the application's table. Returns the finished payouts."""
    results = [record for record in place.reader("lease.results").read_all() if record.outcome == "finished"]
    finished = [record.key.decode() for record in results if record.key.decode() in names]
    assert len(finished) == len(set(finished))
    for name in finished:
        rows = app.query("SELECT part, rate FROM payout WHERE name = %s ORDER BY part", [name])
        assert [part for part, _ in rows] == PARTS and len({rate for _, rate in rows}) == 1, (name, rows)
    return set(finished)


def play_round(place, app, shapes, chance, doomed, is_transactional):
    calls = {}
    for name, shape in shapes.items():
        if state_of(place, name) in (None, "free"):
            script = with_fault(shape, chance, app.framework, keeps_rate=name == next(iter(shapes)))
            print(name, script)
            if "doom" in script and app.framework == "jpa":  # Spring cannot tell that a failed commit left nothing
                doomed.add(name)
            calls[name] = app.begin(name, script, afresh=shape == REDONE, transactional=is_transactional)

    def is_over(number):
        return app.process.find("answer", number=number) or app.process.find("hangs", number=number)

    eventually(lambda: all(map(is_over, calls.values())), 120, "every attempt has ended or hangs")
    if any(app.process.find("hangs", number=number) for number in calls.values()):
        app.process.kill()
        app.start()
    eventually(lambda: "held" not in [state_of(place, name) for name in calls], 10 * SHORT_S, "the leases have ended")
    for name in calls:
        if state_of(place, name) == "cancelled":
            place.ctl("retry", f"settlement/{name}", "--actor", "test", "--reason", "test")


@pytest.mark.parametrize("options", ["transactional", "default", "fenced"])
@pytest.mark.parametrize("framework", SHAPES)
def test_every_finished_payout_is_there_once_at_one_rate(place, request, framework, options):
    seed = int(os.environ.get("LEASE_TEST_SEED", random.randrange(2**32)))
    print("LEASE_TEST_SEED", seed)
    chance, doomed = random.Random(seed), set()
    forms, is_transactional = [BARE] if options == "fenced" else SHAPES[framework], options == "transactional"
    shapes = {f"{framework}-{options}-{at}": forms[at % len(forms)] for at in range(PAYOUTS)}
    steady, *edited = shapes
    with Application(place, framework) as app:
        if options == "fenced":
            app.query(FENCE)
            request.addfinalizer(lambda: app.query(UNFENCE))
        for number in range(ROUNDS + 1):
            play_round(place, app, shapes, chance if number < ROUNDS else None, doomed, is_transactional)
            place.wait_idle()
            finished = check(place, app, shapes)
            for name in edited:
                if chance.random() < (0.6 if "once:2" in shapes[name] else 0.3):
                    app.set_rate(name, chance.randrange(100))
    assert steady in finished
    for name in shapes.keys() - finished:  # it may stop only if it may have committed at a rate that was then edited
        assert shapes[name] != REDONE and len(set(app.rates(name))) <= 1, name
        assert app.rates(name) or shapes[name] == RESUMED or name in doomed or not is_transactional, (
            f"{name} reached no commit, but was refused"
        )
