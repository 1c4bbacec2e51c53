"""When an input partition counts as stalled. The looks are four seconds apart, and end now."""

import pytest

pytestmark = pytest.mark.default

AGO = "clock_timestamp() - %s * interval '1 second'"


def look(lane, ago, end, attended):
    """Partition 0 of one topic. `attended`: whether its owner reports it; None for no report at all."""
    if attended is not None:
        own = (["t"], [0]) if attended else ([], [])
        lane.query(f"SELECT lease.attend('c1', %s::text[], %s::int[], 0, {AGO})", (*own, ago))
    return lane.query(f"SELECT * FROM lease.watch_inputs('{{t}}', '{{0}}', ARRAY[%s]::bigint[], {AGO})", (end, ago))


def consume(lane, offset):
    lane.query("INSERT INTO lease.consumed VALUES ('t', 0, %s, -1, 0, 0) ON CONFLICT DO NOTHING", (offset,))


# For each look, by how many seconds ago it was: the log's end, the consumed offset, and what the owner reports.
CASES = {
    "idle": (lambda ago: (5, 5, True), None),
    "never used": (lambda ago: (0, None, True), None),
    "busy and behind": (lambda ago: (10**6, 1000 - ago, True), None),
    "commands wait": (lambda ago: (6, 5, True), "no_progress"),
    "first commands wait": (lambda ago: (1, None, True), "no_progress"),
    "commands came lately": (lambda ago: (5 if ago > 50 else 6, 5, True), None),
    "another log": (lambda ago: (0, 5, True), "no_progress"),
    "the leader has fallen silent": (lambda ago: (6 if ago > 90 else -1, 5, True), "no_progress"),
    "the leader is silent about an idle partition": (lambda ago: (-1, 5, True), None),
    "given up": (lambda ago: (5, 5, False), "no_owner"),
    "given up lately": (lambda ago: (5, 5, ago > 50), None),
    "taken again": (lambda ago: (5, 5, ago < 10), None),
    "the owner has died": (lambda ago: (5, 5, True if ago > 90 else None), "no_owner"),
    "the owner has never reported": (lambda ago: (5, 5, None), "no_owner"),
}


@pytest.mark.parametrize("case", CASES)
def test_stall(lane, case):
    at, problem = CASES[case]
    lane.query("SELECT lease.take_partition('t', 0, 1, 'c1')")
    for ago in range(100, -1, -4):
        end, offset, attended = at(ago)
        if offset is not None:
            consume(lane, offset)
        found = look(lane, ago, end, attended)
    assert found == ([(problem, 1, "t[0]")] if problem else [])
    assert lane.query("SELECT problem, subject FROM lease.stalls") == ([(problem, "t[0]")] if problem else [])


def test_stall__of_a_partition_that_was_never_taken(lane):
    assert [look(lane, ago, 0, False) for ago in range(64, -1, -4)][-1] == [("no_owner", 1, "t[0]")]


def test_stall__counts_anew_after_an_outage(lane):
    look(lane, 600, 1, False)
    assert look(lane, 0, 1, False) == []


def test_remedy__is_due_before_the_alarm_but_not_before_the_patience_ends(lane):
    for ago in range(24, -1, -4):
        assert look(lane, ago, 0, False) == []
    attend = "SELECT * FROM lease.attend('c1', '{}', '{}', %s)"
    assert lane.query(attend, (20000,)) == [("t", 0, False)]
    assert lane.query(attend, (90000,)) == []


def test_remedy__is_not_due_once_the_partition_has_moved(lane):
    lane.query("SELECT lease.take_partition('t', 0, 1, 'c1')")
    for ago in range(24, -1, -4):
        look(lane, ago, 1, True)
    attend = "SELECT * FROM lease.attend('c1', '{t}', '{0}', 0)"
    assert lane.query(attend) == [("t", 0, True)]
    consume(lane, 1)
    assert lane.query(attend) == []
