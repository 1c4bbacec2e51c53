"""Dead letters in the hands of operators: open until somebody replays or drops one, each act by one person at a time, and written down in the journal."""
import psycopg2
import pytest

from rules import Meanwhile, command, start, waits_for_a_lock


@pytest.fixture(name="operator")
def fixture_operator(database, new_lane):
    return new_lane(database.login("lease_operator"))


def letter(lane, reason="invalid_json", **fields):
    return lane.decide(command(None, None, None, refusal="dead_letter", reason=reason, field="byte 3", source=None, id=None, digest=None,
                               raw_key=b"k", raw_value=b"{\x00", raw_headers=b"\x00\x00\x00\x01h\xff\xff\xff\xff", **fields)).number


def act(operator, number, state="dropped", acts=0, actor="ann", why="a test"):
    is_done = operator.value("SELECT lease.act_on_letter(%s, %s, %s, %s, %s)", (number, acts, state, actor, why))
    operator.commit()
    return is_done


def states(lane):
    rows = lane.query("SELECT number, state, actor, why, acts FROM lease.dead_letters ORDER BY number")
    lane.commit()
    return rows


def test_a_letter_is_open_until_somebody_acts_and_the_last_act_counts(lane, operator):
    first, second = letter(lane), letter(lane)
    assert states(operator) == [(first, "open", None, None, 0), (second, "open", None, None, 0)]
    assert act(operator, first) and act(operator, first, "replayed", acts=1, actor="bob", why="after all")
    assert states(operator) == [(first, "replayed", "bob", "after all", 2), (second, "open", None, None, 0)]


def test_only_who_saw_the_last_act_may_add_one(lane, operator):
    number = letter(lane)
    assert act(operator, number)
    assert not act(operator, number, actor="bob") and not act(operator, number, acts=2) and not act(operator, number + 1)
    assert states(lane) == [(number, "dropped", "ann", "a test", 1)]


def test_two_operators_at_once__the_second_waits_and_is_told(lane, operator, new_lane):
    number, other = letter(lane), new_lane()
    assert operator.value("SELECT lease.act_on_letter(%s, 0, 'replayed', 'ann', 'x')", (number,))
    late = Meanwhile(act, other, number, "replayed", 0, "bob")
    waits_for_a_lock(new_lane(), other)
    operator.commit()
    assert late.end() is False
    assert states(lane)[0][1:3] == ("replayed", "ann")


def test_one_who_fails_in_between_leaves_it_open(lane, operator):
    number = letter(lane)
    operator.query("SELECT lease.act_on_letter(%s, 0, 'replayed', 'ann', 'x')", (number,))
    operator.rollback()
    assert states(lane)[0][1] == "open" and act(operator, number, "replayed")


def test_every_act_stands_in_the_journal_once_and_goes_to_no_topic_of_leases(lane, operator):
    first, second = letter(lane), letter(lane)
    act(operator, second)
    act(operator, first, "replayed", actor="bob", why="the kind is there now")
    act(operator, first, acts=1)
    assert lane.journal()[-1]["number"] == second       # a person's transaction does not touch it
    for _ in range(2):
        lane.reap()
    rows = lane.journal(after=second)
    assert [(row["event"], row["amount"], row["holder"], row["reason"]) for row in rows] == \
        [("dropped", second, "ann", "a test"), ("replayed", first, "bob", "the kind is there now"), ("dropped", first, "ann", "a test")]
    assert {(row["kind"], row["subject"], row["changes_lease"], row["is_grant"]) for row in rows} == {(None, None, False, False)}
    assert lane.decide(start("s1")).outcome == "granted"


def test_a_letter_is_read_byte_for_byte_by_operators_and_nobody_else(lane, operator, database, new_lane):
    number = letter(lane)
    assert [bytes(part) for part in operator.query("SELECT * FROM lease.read_letter(%s)", (number,))[0]] == [b"k", b"{\x00", b"\x00\x00\x00\x01h\xff\xff\xff\xff"]
    other = lane.decide(start("s1")).number
    assert operator.query("SELECT * FROM lease.read_letter(%s)", (other,)) == []
    for role in ("lease_reader", "lease_coordinator"):
        with pytest.raises(psycopg2.errors.InsufficientPrivilege):
            new_lane(database.login(role)).query("SELECT * FROM lease.read_letter(%s)", (number,))


@pytest.mark.parametrize("wrong", [{"actor": "Ann\tB"}, {"actor": None}, {"why": ""}, {"why": "two\nlines"}, {"state": "open"}, {"state": None}])
def test_who_and_why_are_asked_for(lane, operator, wrong):
    number = letter(lane)
    with pytest.raises(psycopg2.errors.InvalidParameterValue, match="an actor and a reason are required"):
        act(operator, number, **wrong)


def test_acts_go_with_their_letters(lane, operator):
    number = letter(lane)
    act(operator, number)
    lane.reap()
    lane.query("SELECT lease.housekeep()")
    assert lane.value("SELECT count(*) FROM lease.letter_act") == 1
    lane.query("UPDATE lease.journal_partition SET from_number = %s", (number + 1,))
    lane.query("SELECT lease.housekeep()")
    assert lane.value("SELECT count(*) FROM lease.letter_act") == 0
    lane.rollback()
