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


@pytest.mark.parametrize(
    "migration",
    [
        "ALTER TABLE cut DISABLE TRIGGER USER; ALTER TABLE cut ENABLE TRIGGER USER",
        "ALTER TABLE cut ALTER pct TYPE int USING pct + 1",
        "ALTER TABLE cut DROP pct",
        "ALTER TABLE cut RENAME TO old; CREATE TABLE cut (LIKE old)",
        "ALTER TABLE cut DETACH PARTITION cut_rest",
        "ALTER TABLE cut ATTACH PARTITION spare FOR VALUES IN (9)",
        "ALTER TABLE cut_rest DISABLE TRIGGER USER",
        "ALTER TABLE cut ENABLE ROW LEVEL SECURITY",
        "ALTER TABLE deal DROP CONSTRAINT deal_pkey CASCADE",
        "ALTER TYPE tier RENAME VALUE 'low' TO 'high'",
    ],
)
def test_verify__reads_the_facts_only_after_a_migration(database, connect, lane, migration):
    database.query("""
        CREATE TYPE tier AS ENUM ('low'); CREATE TABLE deal (id int PRIMARY KEY, tier tier);
        CREATE TABLE cut (deal_id int REFERENCES deal, pct int) PARTITION BY LIST (deal_id);
        CREATE TABLE cut_rest PARTITION OF cut DEFAULT; CREATE TABLE spare (LIKE cut);
        INSERT INTO deal VALUES (1, 'low'), (9, 'low'); INSERT INTO cut VALUES (1, 5); INSERT INTO spare VALUES (9, 5);
        SELECT lease.add_guard('deal', 'deal', p_children => '{cut}')""")
    grant, holder = run_over(lane, "r", "deal/*"), connect(database)
    holder.query("SET track_functions = pl")
    assert [verify(holder, grant) for _ in range(3)] == [None] * 3
    assert holder.value("SELECT calls FROM pg_stat_xact_user_functions WHERE funcname = 'catalog_facts'") == 1
    holder.commit()
    database.query(migration)
    assert verify(holder, grant) == "changed"
