"""The basis belongs to the generation: a later attempt learns of every edit since the first."""

import pytest

import label
from contracts import edit, run_over
from label import ALL, EDITS, ONE, TWO, result
from rules import Grant, command, resolve, start


def expire(lane, grant):
    lane.let_lapse(grant.subject)


ENDINGS = {
    "expiry": expire,
    "fail": lambda lane, grant: lane.decide(grant.fails()),
    "release": lambda lane, grant: lane.decide(grant.says("release")),
    "revocation": lambda lane, grant: lane.decide(resolve("settlement", "r", "release", grant.fence)),
    "cancel": lambda lane, grant: lane.decide(command("settlement", "cancel", "r")),
    "final fail": lambda lane, grant: lane.decide(grant.fails(retry=False)),
}


@pytest.fixture(name="database")
def fixture_database(labelled):
    return labelled


def attempt(lane, *resources, **fields):
    """The basis in the grant and in the finish of one more attempt."""
    lane.query("SELECT lease.housekeep()")
    if "recurring" not in fields:  # after a retry, such a start would continue the generation
        lane.decide(command("settlement", "retry", "r"))
    grant = run_over(lane, "r", *resources, **fields)
    at_grant = lane.value("SELECT basis ->> 'basis' FROM lease.journal ORDER BY number DESC LIMIT 1")
    return at_grant, result(lane, grant.says("finish"))["basis"]


@pytest.mark.parametrize(
    "resource, ending",
    [(ONE, ending) for ending in ENDINGS] + [(ALL, ending) for ending in ENDINGS],
)
@pytest.mark.parametrize("change", [None, "row", "grandchild insert"])
def test_later_attempt__learns_whether_rows_changed(lane, editor, resource, ending, change):
    ENDINGS[ending](lane, run_over(lane, "r", resource))
    assert edit(editor, EDITS.get(change, "UPDATE album_contract SET memo = 'not guarded'")) is None
    assert attempt(lane, resource) == ("changed" if change else "unchanged",) * 2


def test_fence_column__keeps_the_basis_too(bare, connect):
    bare.query(label.TABLES + "DROP TRIGGER keep_history ON album_contract;" + label.FENCE_COLUMN)
    lane = connect(bare)
    lane.decide(run_over(lane, "r", ONE).fails())
    assert edit(lane, EDITS["row"]) is None
    assert attempt(lane, ONE) == ("changed", "changed")


def test_change__outlasts_further_attempts_and_names_the_edit(lane, editor):
    first = run_over(lane, "r", ONE)
    lane.decide(first.fails())
    edit(editor, EDITS["row"])
    lane.decide(run_over(lane, "r", ONE).fails(rolled_back=True))
    lane.query("SELECT lease.housekeep()")
    assert lane.query("SELECT lease, id FROM lease.admitted_edits") == [("r", "1")]
    finish = run_over(lane, "r", ONE).says("finish")
    (change,) = result(lane, finish)["changes"]
    assert (change["fence"], change["old"]["rate"], change["new"]["rate"]) == (first.fence, "70", "60")
    lane.decide(finish)
    assert lane.journal()[-1]["original"]["basis"] == "changed"
    assert attempt(lane, ONE, again=True) == (None, "unchanged")


@pytest.mark.parametrize("resource, basis", [(ONE, "unchanged"), ("label/1", "unguarded"), (None, None)])
def test_duplicate_finish__carries_the_basis(lane, resource, basis):
    finish = run_over(lane, "r", *filter(None, [resource])).says("finish")
    lane.decide(finish, finish)
    lane.decide(finish)
    assert [row["original"].get("basis") for row in lane.journal()[-2:]] == [basis, basis]


def test_edit__between_the_start_and_its_cover_is_seen(lane, editor):
    lane.decide(run_over(lane, "r", ONE, TWO).fails())
    answer = lane.decide(start("r", resources=[TWO], more=True))
    grant = Grant("settlement", "r", "h1", answer.fence, answer.claim_id)
    assert edit(editor, EDITS["row"]) is None
    lane.decide(grant.says("cover", resources=[ONE]))
    assert result(lane, grant.says("begin", count=2))["basis"] == "changed"


@pytest.mark.parametrize("resource", [ONE, ALL])
def test_rows__that_another_run_covered_meanwhile_count_as_changed(lane, editor, resource):
    lane.decide(run_over(lane, "r", resource).fails())
    lane.decide(run_over(lane, "other", resource).says("finish"))
    edit(editor, EDITS["row"])
    assert attempt(lane, resource) == ("changed", "changed")


def test_other_rows__do_not_count(lane, editor):
    lane.decide(run_over(lane, "r", TWO).fails())
    lane.decide(run_over(lane, "other", ONE).says("finish"))
    edit(editor, EDITS["row"])
    assert attempt(lane, TWO) == ("unchanged", "unchanged")


@pytest.mark.parametrize("is_guarded_at_first", [True, False])
def test_time_without_a_guard__counts_as_changed(lane, is_guarded_at_first):
    if is_guarded_at_first:
        lane.decide(run_over(lane, "r", ONE).fails())
    lane.query("SELECT lease.unguard_table('album-contract')")
    lane.commit()
    if not is_guarded_at_first:
        lane.decide(run_over(lane, "r", ONE).fails())
    lane.query(label.GUARD)
    lane.commit()
    assert attempt(lane, ONE) == ("changed", "changed")


@pytest.mark.parametrize(
    "fail, restart", [({"rolled_back": True}, {}), ({}, {"afresh": True}), ({}, {"recurring": True})]
)
def test_work_that_is_not_continued__has_a_new_basis(lane, editor, fail, restart):
    lane.decide(run_over(lane, "r", ONE).fails(**fail))
    edit(editor, EDITS["row"])
    assert attempt(lane, ONE, **restart) == (None, "unchanged")


def test_rolled_back_attempt__does_not_hide_edits_from_an_earlier_one(lane, editor):
    lane.decide(run_over(lane, "r", ONE).fails())
    lane.decide(run_over(lane, "r", ONE).fails(rolled_back=True))
    edit(editor, EDITS["row"])
    assert attempt(lane, ONE) == ("changed", "changed")


def test_abandoned_run__stops_costing_edits(lane, editor):
    lane.decide(run_over(lane, "r", ONE).fails())
    for rate in (1, 2):
        edit(editor, f"UPDATE album_contract SET rate = {rate} WHERE id = 1")
        lane.query("SELECT lease.housekeep()")
        lane.commit()
    assert lane.value("SELECT count(*) FROM lease.admitted_edit") == 1
    lane.query("UPDATE lease.lease SET freed_at = '2000-01-01'; SELECT lease.housekeep()")
    assert lane.query("SELECT fence FROM lease.admitted_edit UNION SELECT fence FROM lease.basis_grant") == []
