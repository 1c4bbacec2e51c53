# ctest: LABEL guard TIMEOUT 240
"""lease_guard.verify in the coordinator's database: results do not commit over rows that changed."""

import psycopg2
import pytest

from contracts import edit, run_over
from label import ALL, EDITS, ONE, begin
from rules import start


@pytest.fixture(name="database")
def fixture_database(labelled):
    return labelled


def verify(lane, grant):
    try:
        lane.query("SELECT lease_guard.verify(%s, %s, true)", (grant.fence, str(grant.claim_id)))
    except psycopg2.Error as error:
        lane.rollback()
        return error.diag.message_primary.split(":")[0] if error.pgcode == "LE101" else error.pgcode
    return None


@pytest.mark.parametrize("resource", [ONE, ALL])
def test_verify__keeps_the_rows_past_the_expiry_until_the_results_commit(database, connect, lane, editor, resource):
    grant, other = run_over(lane, "r", resource), connect(database)
    assert editor.query("TABLE lease_guard.types") == [("album-contract", False)]
    assert verify(editor, grant) is None and lane.outcomes(grant.says("renew")) == "renewed"
    lane.let_lapse("r")
    assert edit(other, EDITS["row"]) == "LE010"
    assert [lane.outcomes(start(run, resources=[name])) for run in "rs" for name in (ONE, ALL)] == ["busy"] * 4
    editor.commit()
    assert verify(editor, grant) == "expired" and edit(other, EDITS["row"]) is None
    assert run_over(lane, "r", ONE) and verify(editor, grant) == "lost"


def test_verify__refuses_after_a_rewrite_or_an_end_that_the_snapshot_hides(database, lane, editor):
    grant = run_over(lane, "r", ONE)
    database.query("ALTER TABLE share_ratio ALTER pct TYPE int USING pct + 1")
    assert verify(editor, grant) == "changed"
    lane.decide(grant.says("finish"))

    grant = run_over(lane, "s", ONE)
    begin(editor, "REPEATABLE READ")
    lane.decide(grant.says("release"))
    assert verify(editor, grant) == "40001" and verify(editor, grant) in ("ended", "lost")


@pytest.mark.slow
@pytest.mark.parametrize(
    "joining",
    [
        "guard_related('album-contract', 'rebate', 'child')",
        "guard_linked('album-contract', lease.link('rebate', '{contract_id}'))",
    ],
)
def test_table__that_joins_the_guard_during_a_run_makes_it_changed(database, lane, editor, joining):
    database.query("CREATE TABLE rebate (contract_id bigint REFERENCES album_contract, pct int)")
    grant = run_over(lane, "r", ONE)
    database.query("INSERT INTO rebate VALUES (1, 5)")
    database.query(f"SELECT lease.{joining}")
    assert verify(editor, grant) == "changed"
    number = lane.decide(grant.says("finish")).number
    assert lane.value("SELECT basis ->> 'basis' FROM lease.journal WHERE number = %s", (number,)) == "changed"
    assert verify(editor, run_over(lane, "s", ONE)) is None
