"""Fenced tables on PostgreSQL, in an application's database and in the coordinator's."""

import io
import subprocess

import psycopg2
import pytest

from contracts import code_of, edit, run_over
from label import EDITS, LEVELS, ONE, begin
from postgres import program_folder
from standalone_pins import Pin, fixture_application, fixture_lane, fixture_open_session  # noqa: F401

TABLES = """
CREATE TABLE payout (n int UNIQUE, state text, fence bigint);
CREATE TABLE parted (n int, state text, fence bigint) PARTITION BY LIST (state);
CREATE TABLE parted_new PARTITION OF parted FOR VALUES IN ('new');
SELECT lease.fence_table('payout'), lease.fence_table('parted');
CREATE TABLE parted_sent PARTITION OF parted FOR VALUES IN ('sent');
CREATE VIEW payouts AS TABLE payout;
CREATE FUNCTION pay(f bigint) RETURNS int LANGUAGE sql AS 'INSERT INTO payout (fence) VALUES (f) RETURNING n';
CREATE PROCEDURE pay_and_commit(f bigint) LANGUAGE plpgsql AS $$ BEGIN PERFORM pay(f); COMMIT; END $$;
"""
INSERT = "INSERT INTO payout (fence) VALUES ({})"
WRITES = [
    INSERT,
    "SELECT pay({})",
    "INSERT INTO payouts (fence) SELECT {} FROM generate_series(1, 3)",
    "WITH paid AS (INSERT INTO payout (fence) VALUES ({}) RETURNING 1) TABLE paid",
    "INSERT INTO parted VALUES (1, 'new', {})",
    "INSERT INTO parted_sent VALUES (1, 'sent', {})",
]
COUNT = "SELECT (SELECT count(*) FROM payout) + count(*) FROM parted"


class OwnDatabase:
    """`start` returns a fence, or None if the start is refused. All attempts are of one run."""

    def __init__(self, lane, connect):
        self.lane, self.connect, self.pins = lane, connect, {}

    def start(self, has_rows=False):
        pin = Pin(self.lane)
        outcome = pin.take("1") if has_rows else pin.call("open_pin", pin.run, "host-a", 600_000)
        self.pins[pin.fence] = pin
        return pin.fence if outcome == "intact" == pin.call("seal_pin", int(has_rows)) else None

    def expire(self, fence):
        self.pins[fence].expire()

    def stop(self, fence):
        self.lane.query("SELECT lease_guard.revoke_pin(%s)", [self.pins[fence].run])
        self.lane.commit()


class CoordinatorDatabase:
    def __init__(self, lane, connect):
        self.lane, self.connect, self.grants = lane, connect, {}

    def start(self, has_rows=False):
        grant = run_over(self.lane, "r", *[ONE] * has_rows)
        return grant and self.grants.setdefault(grant.fence, grant).fence

    def expire(self, _fence):
        self.lane.let_lapse("r")

    def stop(self, fence):
        self.lane.decide(self.grants[fence].says("release"))


@pytest.fixture(name="host", params=["own", "coordinator"])
def fixture_host(request, connect):
    if request.param == "own":
        host = OwnDatabase(request.getfixturevalue("lane"), request.getfixturevalue("open_session"))
    else:
        database = request.getfixturevalue("labelled")
        host = CoordinatorDatabase(connect(database), lambda: connect(database))
    host.lane.query(TABLES)
    host.lane.commit()
    return host


def cause(lane, statement):
    """None if it commits, and otherwise the first word of LE101's message."""
    try:
        lane.query(statement)
        lane.commit()
    except psycopg2.Error as error:
        lane.rollback()
        assert error.pgcode == "LE101", error
        return error.diag.message_primary.split(":")[0]
    return None


def write_by_every_route(lane, fence):
    """The SQLSTATE of each."""
    codes = [edit(lane, statement.format(fence)) for statement in WRITES]
    lane.connection.autocommit = True
    codes.append(code_of(lane, f"CALL pay_and_commit({fence})"))
    try:
        codes.append(lane.connection.cursor().copy_expert("COPY payout (fence) FROM STDIN", io.StringIO(f"{fence}\n")))
    except psycopg2.Error as error:
        codes.append(error.pgcode)
    lane.connection.autocommit = False
    return set(codes)


@pytest.mark.parametrize("has_rows", [False, True])
def test_fenced_table__takes_rows_by_any_route_only_while_the_run_is_live(host, has_rows):
    writer, fence = host.connect(), host.start(has_rows)
    assert write_by_every_route(writer, fence) == {None}
    assert cause(writer, INSERT.format("NULL")) == cause(writer, INSERT.format(fence + 1000)) == "lost"
    assert cause(writer, f"INSERT INTO payout (fence) VALUES ({fence}), ({fence}0)") == "lost"
    written = writer.value(COUNT)
    host.stop(fence)
    assert write_by_every_route(writer, fence) == {"LE101"} and writer.value(COUNT) == written


@pytest.mark.default
def test_fenced_table__refuses_after_an_expiry_an_edit_or_a_takeover(host):
    writer, fence = host.connect(), host.start(has_rows=True)
    host.expire(fence)
    assert cause(writer, INSERT.format(fence)) == "expired"
    assert edit(writer, EDITS["row"]) is None and cause(writer, INSERT.format(fence)) == "changed"
    successor = host.start()
    assert cause(writer, INSERT.format(fence)) and cause(writer, INSERT.format(successor)) is None


def test_updates__pass_unless_they_change_the_fence(host):
    writer, fence = host.connect(), host.start()
    writer.query(f"INSERT INTO payout VALUES (1, 'new', {fence}); INSERT INTO parted VALUES (1, 'new', {fence})")
    writer.commit()
    host.stop(fence)
    successor = host.start()
    for table in ("payout", "parted"):
        assert cause(writer, f"UPDATE {table} SET state = 'sent', fence = fence") is None
        assert cause(writer, f"UPDATE {table} SET n = 2; INSERT INTO {table} VALUES (3, 'new', {fence})")
        assert cause(writer, f"UPDATE {table} SET state = 'new'; INSERT INTO {table} VALUES (3, 'new', {fence})")
        assert cause(writer, f"UPDATE {table} SET fence = {successor}") is None
        for change in (f"fence = {fence}", f"fence = {fence}, state = 'new'", "fence = NULL"):
            assert cause(writer, f"UPDATE {table} SET {change}"), (table, change)
        assert cause(writer, f"DELETE FROM {table}") is None


@pytest.mark.parametrize("level", LEVELS)
@pytest.mark.parametrize("has_rows", [False, True])
def test_open_write__keeps_successors_and_edits_out_until_it_ends(host, level, has_rows):
    writer, editor, fence = host.connect(), host.connect(), host.start(has_rows)
    begin(writer, level)
    writer.query(f"SAVEPOINT s; {INSERT.format(fence)}; ROLLBACK TO s; {INSERT.format(fence)}")
    host.expire(fence)
    assert host.start(has_rows) is None
    assert not has_rows or edit(editor, EDITS["row"]) == "LE010"
    writer.rollback()
    assert host.start(has_rows)


@pytest.mark.parametrize("level", LEVELS)
def test_write__is_refused_from_a_snapshot_that_still_shows_the_run(host, level):
    writer, fence = host.connect(), host.start()
    begin(writer, level)
    writer.query(COUNT)
    host.stop(fence)
    assert edit(writer, INSERT.format(fence)) == ("LE101" if level == LEVELS[0] else "40001")


@pytest.mark.parametrize("before", ["SELECT", "SET CONSTRAINTS ALL IMMEDIATE; SET CONSTRAINTS ALL DEFERRED"])
def test_open_write__does_not_commit_once_the_run_is_stopped(host, before):
    writer, fence = host.connect(), host.start()
    writer.query(f"{INSERT.format(fence)}; {before}; {INSERT.format(fence)}")
    host.stop(fence)
    assert cause(writer, "SELECT") and writer.value(COUNT) == 0


def test_transaction__is_verified_twice_however_many_rows_it_writes(labelled, connect):
    lane = connect(labelled)
    lane.query(TABLES)
    fence = run_over(lane, "r").fence
    lane.query("SET track_functions = pl")
    for _ in range(5):
        lane.query(f"INSERT INTO payout (fence) SELECT {fence} FROM generate_series(1, 1000)")
    lane.query("SET CONSTRAINTS ALL IMMEDIATE")
    assert lane.value("SELECT calls FROM pg_stat_xact_user_functions WHERE funcname = 'verify'") == 2


def test_old_rows__can_be_copied_and_restored(server, labelled, connect):
    lane = connect(labelled)
    lane.query(TABLES)
    assert cause(lane, f"SET LOCAL lease.restoring = on; {INSERT.format(7)}") is None
    assert cause(lane, INSERT.format(7)) == "lost"
    copy = server.create_database("lease_guard")
    try:
        dump = subprocess.check_output([f"{program_folder()}/pg_dump", labelled.conninfo])
        subprocess.run(
            [f"{program_folder()}/psql", "-qX", "-v", "ON_ERROR_STOP=1", copy.conninfo], input=dump, check=True
        )
        restored = connect(copy)
        assert restored.value(COUNT) == 1 and cause(restored, INSERT.format(7)) == "lost"
        assert not restored.query("TABLE lease.fenced_table_damage")
    finally:
        copy.drop()


def test_writer__needs_no_privilege_of_leasehold(labelled, connect):
    lane = connect(labelled)
    lane.query(f"{TABLES} GRANT ALL ON payout, parted TO PUBLIC")
    fence, writer = run_over(lane, "r").fence, connect(labelled, labelled.login(f"editor_{labelled.name}"))
    assert cause(writer, f"INSERT INTO parted VALUES (1, 'new', {fence}); UPDATE parted SET state = 'sent'") is None
    assert writer.query("SELECT * FROM lease_guard.fenced_tables ORDER BY 1")[1] == ("payout", "fence", False)


def test_stale_upsert__leaves_its_successors_row(host):
    upsert = "INSERT INTO payout VALUES (1, '{}', {}) ON CONFLICT (n) DO UPDATE SET state = excluded.state"
    host.stop(stale := host.start())
    fence = host.start()
    assert [cause(host.lane, upsert.format(state, fence)) for state in ("new", "right")] == [None, None]
    assert cause(host.lane, upsert.format("wrong", stale))
    assert host.lane.query("SELECT state, fence FROM payout") == [("right", fence)]


DAMAGE = {
    "DROP TRIGGER lease_fence_upsert ON payout": "fence_not_checked",
    "DROP TRIGGER lease_fence_update ON payout": "fence_not_checked",
    "ALTER TABLE payout DISABLE TRIGGER USER": "fence_not_checked",
    "ALTER TABLE parted_sent DISABLE TRIGGER lease_fence_insert": "fence_not_checked",
    "ALTER TABLE payout RENAME TO old; CREATE TABLE payout (LIKE old)": "fence_not_checked",
    "DROP TABLE payout CASCADE": "fence_table_dropped",
}


def test_damage__is_found_and_its_remedy_removes_it(host):
    lane, findings = host.lane, "SELECT code, remedy FROM lease.guard_findings WHERE code LIKE 'fence%'"
    lane.query("ALTER TABLE parted RENAME fence TO token; ALTER TABLE parted RENAME TO moved")
    assert not lane.query(findings) and code_of(lane, "INSERT INTO moved VALUES (1, 'new', 7)") == "LE101"
    for statement, code in DAMAGE.items():
        lane.rollback()
        lane.query(statement)
        ((found, remedy),) = lane.query(findings)
        lane.query(remedy)
        assert (found, lane.query(findings)) == (code, []), statement


def test_listing__has_one_line_for_a_table_whose_triggers_are_disabled(host):
    host.lane.query("ALTER TABLE payout DISABLE TRIGGER USER; ALTER TABLE album_contract DISABLE TRIGGER USER")
    listed = host.lane.query("SELECT split_part(table_name, '.', -1), is_protected FROM lease.guard_protection")
    assert [line for line in listed if line[0] in ("payout", "parted")] == [("parted", True), ("payout", False)]
    assert {is_protected for table, is_protected in listed if table == "album_contract"} == {False}


def test_foreign_key__of_a_fenced_table_is_no_finding(host):
    lane, findings = host.lane, "SELECT code FROM lease.guard_findings WHERE table_name = 'receipt'"
    lane.query("CREATE TABLE receipt (contract_id bigint REFERENCES album_contract, fence bigint)")
    assert lane.query(findings) == [("related_not_guarded",)]
    lane.query("SELECT lease.fence_table('receipt')")
    assert lane.query(findings) == []


def test_fencing__can_be_repeated_and_removed_and_refuses_with_the_cause(host):
    lane, triggers = host.lane, "SELECT array_agg(oid ORDER BY oid) FROM pg_trigger WHERE tgname LIKE 'lease_fence%'"
    before = lane.value(triggers)
    lane.query("SELECT lease.fence_table('payout'), lease.fence_table('parted', 'fence')")
    assert lane.value(triggers) == before
    for call, message in {
        "fence_table('payout', 'n')": "no bigint column n",
        "fence_table('payout', 'Fence')": 'no bigint column "Fence"',
        "fence_table('payouts')": "not a table",
        "fence_table('parted_new')": "is a partition",
        "unfence_table('album_contract')": "not a fenced table",
    }.items():
        with pytest.raises(psycopg2.Error, match=message):
            lane.query(f"SELECT lease.{call}")
        lane.rollback()
    lane.query("SELECT lease.unfence_table('payout'), lease.unfence_table('parted')")
    assert lane.value(triggers) is None and not lane.query("TABLE lease.fenced_table")
