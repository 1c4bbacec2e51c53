"""The fence floor in the coordinator's database and the SQL gate, and costs that must not grow with history."""

import psycopg2
import pytest

import gate
from rules import Meanwhile, claim, command, over, request, resolve, start, waits_for_a_lock

FORGET_AT_ONCE = "UPDATE lease.kind SET keep_final = '0'; UPDATE lease.setting SET fence_keep = '0'"
HOUR = 3600000


def housekeep(lane):
    lane.query("SELECT lease.housekeep()")
    floor = lane.query("TABLE lease.fence_floor")[0]
    lane.commit()
    return floor


def test_floor__spares_live_holders_and_recent_finishes(lane):
    held, recent, old, released = (lane.grant_of(start(name, ttl=HOUR)) for name in "abcd")
    lane.decide(recent.says("finish"), old.says("finish"), released.says("release"))
    assert housekeep(lane) == (0, [])
    lane.query("UPDATE lease.fence_sample SET at = at - interval '31 days'")
    lane.query("UPDATE lease.lease SET ended_at = ended_at - interval '31 days' WHERE lease = 'c'")
    lane.grant_of(start("new"))
    assert housekeep(lane) == (released.fence + 1, [held.fence, recent.fence])
    lane.decide(held.fails())
    assert housekeep(lane) == (released.fence + 1, [recent.fence])


def test_floor__does_not_spare_an_overtaken_run_that_an_operator_finished(lane):
    old = lane.grant_of(start("old", resources=["r/1"]))
    lane.let_lapse("old")
    lane.decide(lane.grant_of(start("new", resources=["r/1"])).says("release"))
    assert lane.outcomes(resolve("settlement", "old", "done", fence=old.fence)) == "finished"
    housekeep(lane)
    lane.query("UPDATE lease.fence_sample SET at = at - interval '31 days'")
    assert housekeep(lane) == (old.fence + 2, [])


def test_floor__waits_at_the_first_holder_that_it_cannot_list(lane):
    fences = [answer.fence for answer in lane.decide(*(start(str(i), ttl=HOUR) for i in range(1002)))]
    lane.query(FORGET_AT_ONCE)
    assert housekeep(lane) == (fences[1000], fences[:1000])


def test_floor__makes_a_grant_that_it_passed_start_over(new_lane):
    keeper, starter = new_lane(), new_lane()
    keeper.query(FORGET_AT_ONCE + "; SELECT pg_advisory_xact_lock(1279611205, 1)")
    started = Meanwhile(starter.decide, start("s"))
    waits_for_a_lock(new_lane(), starter)
    housekeep(keeper)
    with pytest.raises(psycopg2.errors.SerializationFailure):
        started.end()


def test_tombstones__follow_the_published_floor_and_skip_a_name_in_use(lane):
    for name in "abc":
        lane.decide(lane.claim_one(name).says("finish"))
    lane.query(FORGET_AT_ONCE)
    housekeep(lane)
    housekeep(lane)
    purged = "SELECT subject FROM lease.timeline WHERE event = 'purged' ORDER BY 1"
    assert lane.query(purged) == []
    number = lane.decide(request("b")).number
    lane.query("SELECT lease.relay_advance(epoch, %s, '{}', '{}', '{}') FROM lease.relay_take('test')", (number,))
    housekeep(lane)
    assert lane.query(purged) == [("a",), ("c",)]
    assert lane.query("SELECT resource FROM lease.resource") == [("file/a",)]
    assert lane.value("SELECT state FROM lease.who('file/c')") == "free"


def test_resources__stay_while_an_older_run_may_cover_them(lane):
    older = lane.grant_of(start("older", more=True, ttl=HOUR))
    lane.decide(lane.grant_of(start("newer", resources=["r/1", "r/2"])).says("finish"))
    lane.query(FORGET_AT_ONCE)
    housekeep(lane)
    housekeep(lane)
    assert lane.outcomes(older.says("cover", resources=["r/2"])) == "stale"


@pytest.mark.parametrize(
    "call",
    [
        "SELECT lease_gate.admit(%s, %s, %s, 'e')",
        "SELECT verdict FROM lease_gate.admit_each(ARRAY[%s], %s, %s::uuid, 'e')",
    ],
)
def test_sql_gate__forgets_behind_the_floor(database, new_lane, call):
    gate.load(database)
    snapshot = new_lane()
    snapshot.query("SET TRANSACTION ISOLATION LEVEL REPEATABLE READ; SELECT 1")

    def admit(resource, fence, session=database):
        return session.value(call, (resource, fence, gate.claim(fence)))

    assert [admit("long", 1), admit("gone", 5)] == ["admit", "admit"]
    assert database.query("SELECT * FROM lease_gate.expire(10, '{1}', now())") == [(1, 1)]
    database.query("SELECT lease_gate.expire(6, '{1,4}')")  # an older floor, late
    assert [admit("gone", 4), admit("gone", 9), admit("long", 1), admit("other", 1)] == [
        "stale",
        "stale",
        "duplicate",
        "admit",
    ]
    with pytest.raises(psycopg2.errors.SerializationFailure):
        admit("gone", 4, snapshot)
    snapshot.rollback()
    database.query("SELECT lease_gate.expire(10, '{}')")
    assert [admit("long", 1), admit("gone", 10)] == ["stale", "admit"]


def test_an_old_snapshot__does_not_lengthen_searches(new_lane):
    lane, reader = new_lane(), new_lane()
    reader.query("SET TRANSACTION ISOLATION LEVEL REPEATABLE READ; SELECT 1")
    for turn in range(3):
        number = lane.last_number()
        lane.decide(
            command("delivery", "request", "b", names=[f"{turn}-{i}" for i in range(1000)]),
            claim(f"w{turn}", 1000, kind="delivery"),
            at=turn,
        )
        lane.decide(over(*(grant.says("finish") for grant in lane.grants_after(number))), at=turn)
    lane.reap(at=100)
    before = lane.value("SELECT lease.entries_scanned()")
    assert lane.apply(claim("idle", 1, kind="delivery"), at=101).outcome == "empty"
    assert lane.value("SELECT lease.entries_scanned()") - before < 10
    # A transaction that read the clock before the searches moved on.
    lane.decide(request("late", kind="delivery"), start("late", ttl=1), at=50)
    assert lane.outcomes(claim("w", 1, kind="delivery"), at=102) == "granted"
    assert lane.reap(at=102)[0] == 1


def test_import__reads_only_its_own_rows_and_still_finds_late_ones(lane):
    lane.query(
        "CREATE TABLE old (id int PRIMARY KEY, status text);"
        "INSERT INTO old SELECT i, 'PENDING' FROM generate_series(1, 3000) i"
    )
    call = "SELECT * FROM lease.import_claims('old', 'ann', 'cut-over', p_limit => %s)"
    read = "SELECT sum(pg_stat_get_xact_tuples_returned(r)) FROM unnest('{old,old_pkey}'::regclass[]) r"
    assert lane.query(call, (1000,)) == [("ready", 1000)]
    before = lane.value(read)
    assert lane.query(call, (100,)) == [("ready", 100)]
    assert lane.value(read) - before < 200
    lane.query("INSERT INTO old VALUES (0, 'PENDING')")
    assert [lane.query(call, (1900,)) for _ in range(3)] == [[("ready", 1900)], [("ready", 1)], []]
