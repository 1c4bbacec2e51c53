"""The triggers that check a statement's rows together, and the edits that must still reach the row trigger."""

import io

import pytest

from contracts import code_of, edit, run_over
from label import LEVELS, begin, result

ROWS = 2500
TABLES = f"""
CREATE TABLE deal (id int PRIMARY KEY, gone int, rate int, memo text);
ALTER TABLE deal DROP gone;
CREATE TABLE cut (id int PRIMARY KEY, deal_id int REFERENCES deal ON DELETE CASCADE, terms json);
INSERT INTO deal SELECT n, 70 FROM generate_series(1, {ROWS}) n;
INSERT INTO cut SELECT id, id, '1' FROM deal;
CREATE INDEX ON cut (deal_id);
SELECT lease.add_guard('deal', 'deal', '{{rate}}', '{{cut}}');
"""
# Each edits the resources up to %s.
BULK = {
    "update": "UPDATE deal SET rate = rate + 1 WHERE id <= %s",
    "update of some": "UPDATE deal SET memo = 'x', rate = rate + (id <= %s)::int",
    "child update": "UPDATE cut SET terms = '2' WHERE id <= %s",
    "child insert": "INSERT INTO cut SELECT -id, id FROM deal WHERE id <= %s",
    "child upsert": "INSERT INTO cut SELECT id, id FROM deal WHERE id <= %s ON CONFLICT (id) DO UPDATE SET terms = '2'",
    "child delete": "DELETE FROM cut WHERE id <= %s",
    "cascade": "DELETE FROM deal WHERE id <= %s",
}
MERGE = (
    "WITH other AS (UPDATE deal SET rate = 1 WHERE id = 9) "
    "MERGE INTO deal d USING (VALUES (1), (2)) v (id) ON d.id = v.id WHEN MATCHED THEN UPDATE SET rate = 1"
)
PARENTS = {
    "partition": "CREATE TABLE parent (LIKE deal) PARTITION BY RANGE (id);"
    "ALTER TABLE parent ATTACH PARTITION deal DEFAULT",
    "heir": "CREATE TABLE parent (LIKE deal); ALTER TABLE deal INHERIT parent",
}


@pytest.fixture(name="database")
def fixture_database(bare):
    bare.query(TABLES)
    return bare


def triggers_of(database, table):
    return database.value(
        "SELECT count(*) FROM pg_trigger WHERE tgrelid = %s::regclass AND tgname ~ '^lease'", (table,)
    )


def scans_of(lane, table):
    return lane.value("SELECT seq_scan + idx_scan FROM pg_stat_xact_all_tables WHERE relid = %s::regclass", (table,))


def test_bulk__is_refused_for_its_last_row_and_keeps_starts_from_exactly_its_rows(database, lane, connect):
    editor = connect(database)
    assert run_over(lane, "last", f"deal/{ROWS}")
    for name, sql in BULK.items():
        assert edit(editor, sql, (ROWS,)) == "LE010", name
        assert code_of(editor, sql, (ROWS - 2,)) is None, name
        free = lane.query("SELECT id::int FROM lease.side_row ORDER BY 1 FOR NO KEY UPDATE SKIP LOCKED")
        assert free == [(ROWS - 1,), (ROWS,)], name
        assert editor.query("SELECT FROM pg_cursors") == []
        for one in (lane, editor):
            one.rollback()


def test_bulk__reads_the_guard_once_for_each_page_also_over_the_fences_of_ended_runs(lane):
    lane.decide(run_over(lane, "ended", *(f"deal/{n}" for n in range(1, 1500))).says("finish"))
    for sql in (BULK["update"], BULK["child insert"], "INSERT INTO deal SELECT -n FROM generate_series(1, %s) n"):
        before = scans_of(lane, "lease.guard_stripe")
        lane.query(sql, (ROWS,))
        assert scans_of(lane, "lease.guard_stripe") - before == 3, sql
    assert lane.value("SELECT count(*) FROM lease.side_row") == 2 * ROWS
    before = scans_of(lane, "lease.guard_stripe")
    lane.query("DELETE FROM deal")
    assert scans_of(lane, "lease.guard_stripe") - before < 20


def test_statements__take_no_transaction_id_of_their_own(lane):
    """More than 64 in one transaction would slow every session of the server."""
    for sql in BULK.values():
        for rows in (1, 5):
            lane.query(sql.replace("SELECT -id", f"SELECT -id - 10 * {rows}"), (rows,))
    locker = "SELECT DISTINCT xmax::text FROM lease.side_row WHERE xmax::text <> '0'"
    lane.query("UPDATE deal SET rate = 1 WHERE id = 10; UPDATE deal SET rate = 1 WHERE id IN (11, 12)")
    assert lane.query(locker) == lane.query("SELECT pg_current_xact_id()::xid::text")


def test_bulk__that_an_expired_run_admits_is_recorded_row_by_row(lane):
    assert run_over(lane, "r", "deal/2", f"deal/{ROWS}")
    lane.let_lapse("r")
    lane.query("UPDATE deal SET rate = id")
    assert lane.query("SELECT id, old ->> 'rate', new ->> 'rate' FROM lease.admitted_edit ORDER BY id") == [
        ("2", "70", "2"),
        (str(ROWS), "70", str(ROWS)),
    ]


def test_rows__that_one_statement_replaces_keep_their_side_rows(lane):
    lane.query("WITH gone AS (DELETE FROM deal WHERE id < 4 RETURNING id) INSERT INTO deal SELECT id FROM gone LIMIT 2")
    assert lane.query("SELECT id FROM lease.side_row WHERE id::int < 5 ORDER BY 1") == [("1",), ("2",), ("4",)]


def test_copy__is_checked(lane):
    assert run_over(lane, "r", "deal/2")
    with pytest.raises(Exception, match="cut of deal 2 cannot be changed"), lane.connection.cursor() as cursor:
        cursor.copy_from(io.StringIO("-1\t1\n-2\t2\n"), "cut", columns=("id", "deal_id"))


def test_merge__beside_a_writing_with_clause_is_checked(lane):
    assert run_over(lane, "r", "deal/2")
    assert edit(lane, MERGE) == "LE010"


@pytest.mark.parametrize("parent", PARENTS)
def test_parent__that_the_table_gets_later_is_no_way_around(database, lane, connect, parent):
    grant, editors = run_over(lane, "r", "deal/1"), [connect(database) for _ in LEVELS]
    for editor, level in zip(editors, LEVELS, strict=True):
        assert edit(editor, "UPDATE deal SET rate = rate + 1 WHERE id = 9") is None
        begin(editor, level)
    database.query(PARENTS[parent])
    for editor in editors:
        assert edit(editor, "UPDATE parent SET rate = 1 WHERE id < 3") == "LE010"
    assert edit(lane, "UPDATE parent SET rate = 1 WHERE id = 2") is None
    assert result(lane, grant.says("finish"))["basis"] == "unchanged"


def test_table__that_becomes_a_partition_under_its_own_name_is_repaired(database, lane):
    database.query(
        "ALTER TABLE cut RENAME TO first_cuts; CREATE TABLE cut (LIKE first_cuts) PARTITION BY RANGE (id);"
        "ALTER TABLE cut ADD FOREIGN KEY (deal_id) REFERENCES deal;"
        "ALTER TABLE cut ATTACH PARTITION first_cuts DEFAULT; SELECT lease.repair_guard('deal')"
    )
    assert (triggers_of(database, "cut"), triggers_of(database, "first_cuts")) == (2, 2)
    assert run_over(lane, "r", "deal/1")
    assert [edit(lane, f"DELETE FROM {table} WHERE id < 3") for table in ("cut", "first_cuts")] == ["LE010"] * 2


@pytest.mark.parametrize("event", ["insert", "update", "delete"])
@pytest.mark.parametrize("damage", ["DROP TRIGGER {} ON cut", "ALTER TABLE cut DISABLE TRIGGER {}"])
def test_damage__to_any_trigger_is_found_and_repaired(database, lane, event, damage):
    grant = run_over(lane, "r", "deal/1")
    database.query(damage.format(f'"lease_guard.deal.1.{event}"'))
    assert result(lane, grant.says("finish"))["basis"] == "changed"
    assert run_over(lane, "damaged", "deal/1") is None
    database.query("SELECT lease.repair_guard('deal')")
    assert run_over(lane, "repaired", "deal/1")
    assert {edit(lane, BULK[f"child {one}"], (2,)) for one in ("insert", "update", "delete")} == {"LE010"}


def test_privilege__that_editors_have_lost_is_reported_and_repaired(database, lane, connect):
    """As after a restore without privileges, into a database that gives PUBLIC none."""
    database.query("GRANT ALL ON deal TO PUBLIC; REVOKE ALL ON FUNCTION lease.needs_row_trigger FROM PUBLIC")
    editor, grant = connect(database, database.login("lease_reader")), run_over(lane, "r", "deal/9")
    assert edit(editor, BULK["update"], (2,)) == "42501"
    ((code, remedy),) = database.query("SELECT DISTINCT code, remedy FROM lease.guard_findings WHERE NOT is_advice")
    database.query(remedy)
    assert (code, edit(editor, BULK["update"], (2,))) == ("edits_denied", None)
    assert result(lane, grant.says("finish"))["basis"] == "unchanged"


def test_table__whose_rows_others_look_up_keeps_to_the_row_trigger(database):
    database.query("CREATE TABLE tax (cut_id int REFERENCES cut); SELECT lease.guard_related('deal', 'tax', 'child')")
    assert [triggers_of(database, table) for table in ("deal", "cut", "tax")] == [5, 2, 2]
    database.query("SELECT lease.ignore_related('deal', 'tax')")
    assert [triggers_of(database, table) for table in ("deal", "cut", "tax")] == [5, 5, 0]


@pytest.mark.parametrize("key", ["timestamptz", "date", "numeric", "float8", "char(9)"])
def test_key__whose_text_can_vary_keeps_to_the_row_trigger(database, key):
    database.query(f"CREATE TABLE odd (n int, k {key}, PRIMARY KEY (n, k)); SELECT lease.add_guard('odd', 'odd')")
    assert triggers_of(database, "odd") == 2


def test_migration__that_makes_a_child_look_up_its_parent_leaves_it_guarded(database, lane):
    database.query("ALTER TABLE deal ALTER id TYPE numeric")
    assert run_over(lane, "r", "deal/2")
    for name, sql in BULK.items():
        assert (edit(lane, sql, (2,)), code_of(lane, sql, (1,))) == ("LE010", None), name
        lane.rollback()


def test_editor__cannot_switch_the_row_trigger_off_with_its_search_path(database, lane):
    database.query(PARENTS["heir"])
    assert run_over(lane, "r", "deal/1")
    own = (
        "CREATE TEMP TABLE pg_inherits (inhrelid oid);"
        "CREATE FUNCTION public.no(oid, oid) RETURNS boolean RETURN false;"
        "CREATE OPERATOR public.= (LEFTARG = oid, RIGHTARG = oid, FUNCTION = public.no);"
        "SET LOCAL search_path = pg_temp, public, pg_catalog;"
    )
    assert edit(lane, f"{own} UPDATE parent SET rate = 1") == "LE010"
