"""What a job decides from facts that only a server shows: its identity, its locks, and a pin's verdict on MySQL.

The tests give those facts themselves. tests/clients/jobs/ shows that the servers give them too.
"""

import pytest
from payroll import JUNE, KIND

import leasehold
from leasehold._attempt.checks import chunk_scope
from leasehold._db import sql
from leasehold._job.output import table_usage
from leasehold._job.store import database_identity, leftovers
from leasehold.testing._basis import LocalBasis

RUN = f"pay/{JUNE}"
MONTHS = leasehold.Calendar("month", first=JUNE, zone="UTC")


@pytest.fixture
def move_to(monkeypatch):
    return lambda identity: monkeypatch.setitem(database_identity._QUERIES, None, f"SELECT '{identity}'")


@pytest.fixture
def show_locks(payroll, monkeypatch):
    """Sets the tables that each transaction has read and written from now on."""

    def show(reads="", writes=""):
        locks = [f"('{table}', 0)" for table in reads.split()]
        locks += [f"('{table}', 1)" for table in ["leasehold_job", *writes.split()]]
        monkeypatch.setattr(table_usage, "_query_for_locks", lambda _: f"VALUES {', '.join(locks)}")

    payroll.kit._backend.may_share_transaction = False
    return show


@pytest.fixture
def close_pin_with(monkeypatch):
    monkeypatch.setattr(LocalBasis, "compares_at_close", True)
    return lambda verdict: monkeypatch.setattr(LocalBasis, "verdict", lambda *_: verdict)


def finding_of(call, **options):
    with pytest.raises(leasehold.LeaseError) as refusal:
        call(**options)
    return refusal.value.finding


def doubts_of(payroll):
    return " ".join(payroll.client.result_of("pay", JUNE).doubts)


@pytest.mark.parametrize(
    ("state", "after", "finding"),
    [("free", None, "name_taken"), ("finished", None, "finished_in_copy"), ("finished", "import", "name_taken")],
)
def test_new_job__does_not_take_another_databases_name(payroll, move_to, state, after, finding):
    move_to("staging")
    payroll.answer_reports_with(place="production", state=state)
    reports = payroll.listen("report")
    assert (finding_of(payroll.settle, after=after), payroll.paid()) == (finding, [])
    assert reports[0]["place"] == "staging"


def test_database_that_has_moved__keeps_its_name_but_not_that_of_an_unknown_first_job(payroll, move_to):
    payroll.crash_at(1)
    move_to("new server")
    payroll.answer_reports_with(place="old server")
    assert (finding_of(payroll.settle, after="import"), payroll.settle()) == ("name_taken", "FINISHED")


@pytest.mark.parametrize(
    ("database", "finding", "state"),
    [("production", "record_lost", "failed"), ("copy", "finished_in_copy", "finished")],
)
def test_record_that_is_behind__fails_the_run_only_in_the_same_database(payroll, move_to, database, finding, state):
    move_to("production")
    payroll.settle()
    payroll.edit_record("state = 'working'")
    move_to(database)
    assert (finding_of(payroll.settle), payroll.kit.state(KIND, RUN), payroll.record()[0]) == (finding, state, "mixed")


@pytest.mark.parametrize("period", [JUNE, MONTHS], ids=["named", "calendar"])
def test_record_that_is_older_than_all_other_tables__is_refused(payroll, monkeypatch, period):
    monkeypatch.setattr(leftovers, "_AGES", "{}")
    monkeypatch.setitem(leftovers._TABLES, None, "SELECT 2 AS own, 1 AS oldest, 2 AS newest")
    payroll.set_day("2026-07-01")
    assert [payroll.settle(period=period) for _ in range(2)] == ["FINISHED", "ALREADY_FINISHED"]
    monkeypatch.setitem(leftovers._TABLES, None, "SELECT 2 AS own, 3 AS oldest, 3 AS newest")
    assert finding_of(payroll.settle, period=period) == "record_left_over"
    assert payroll.settle(period=leasehold.Calendar("month", first="2026-07", zone="UTC")) == "ALREADY_FINISHED"


def test_table_that_is_only_read__is_a_doubt_unless_it_is_declared(payroll, show_locks):
    payroll.settle(lambda _: leasehold.DONE, name="import", output="statement.period", allow_empty=True)
    show_locks(reads="earning advance statement balance payout django_session", writes="payout balance")
    payroll.settle(after="import", exempt="advance")
    assert doubts_of(payroll).startswith("its chunks read earning, which is neither guarded nor watched")


def test_table_that_only_a_statement_names__is_a_doubt(payroll, show_locks, monkeypatch):
    def pay(chunk):
        chunk_scope.get().sources.update({"advance", "an_alias"})
        return payroll.pay(chunk)

    monkeypatch.setattr(table_usage, "BASE_TABLES_MYSQL", "SELECT name FROM sqlite_master")
    payroll.settle(pay)
    assert doubts_of(payroll).startswith("its chunks read advance, which is neither guarded nor watched")


@pytest.mark.parametrize(
    ("zone", "column_zone", "has_doubt"),
    [("Asia/Seoul", None, True), ("Asia/Seoul", "UTC", False), ("UTC", None, False)],
)
def test_bound_that_mysql_gets_without_its_zone__needs_the_columns_zone(
    payroll, monkeypatch, zone, column_zone, has_doubt
):
    monkeypatch.setattr(LocalBasis, "find_local_time", lambda *_: "SELECT 1")
    payroll.set_day("2026-07-01")
    payroll.settle(period=leasehold.Calendar("month", first=JUNE, zone=zone, column_zone=column_zone))
    assert ("[zone_mismatch]" in doubts_of(payroll)) == has_doubt


def test_check_of_the_tables_that_fails__is_a_doubt(payroll, show_locks, monkeypatch):
    show_locks(reads="earning")
    monkeypatch.setattr(LocalBasis, "guarded_types", lambda _: {"contract"})  # SQLite has no catalog of guards.
    assert payroll.settle() == "FINISHED" and doubts_of(payroll).endswith("[protection_unchecked]")


def test_table_that_is_watched_only_in_name__is_a_doubt(payroll, show_locks, monkeypatch):
    show_locks(reads="earning")
    monkeypatch.setattr(LocalBasis, "watched_names", lambda _: {"earning"})
    payroll.settle()
    assert doubts_of(payroll).endswith("[unprotected_read]")


def test_write_that_a_start_over_would_leave__blocks_it(payroll, show_locks):
    show_locks(writes="payout balance")
    payroll.crash_at(2)
    show_locks(writes="payout")
    with pytest.raises(leasehold.BasisChanged, match="have written balance, which its discard leaves"):
        payroll.settle(version=1)
    assert payroll.paid() == [1, 2]
    show_locks(writes="payout balance")
    assert payroll.settle(version=1) == "FINISHED"


def test_write_that_a_discard_leaves__is_a_doubt_without_declared_output(payroll, show_locks):
    show_locks(writes="payout")
    payroll.crash_at(2, output=None)
    show_locks()
    payroll.settle(output=None, version=1, discard=lambda _: None)
    assert doubts_of(payroll).endswith("[undiscarded_write]")


@pytest.mark.parametrize(("writes", "has_doubt"), [("payout", True), ("payout statement", False)])
def test_input_that_changes_during_the_work__is_a_doubt_unless_the_job_writes_it(
    payroll, show_locks, writes, has_doubt
):
    def pay(chunk):
        sql.change(chunk.connection, "INSERT INTO statement VALUES (%s, 1)", JUNE)
        return payroll.pay(chunk)

    payroll.settle(lambda _: leasehold.DONE, name="import", output="statement.period", allow_empty=True)
    show_locks(writes=writes)
    payroll.settle(pay, after="import")
    assert ("input" in payroll.record()[1], "[input_changed]" in doubts_of(payroll)) == (has_doubt, has_doubt)


def test_blind_start_over__is_a_doubt_and_is_reported_by_the_attempt_that_finishes(payroll):
    payroll.crash_at(1)
    payroll.edit_record("last_position = json_set(last_position, '$.blind', json('true'))")
    payroll.settle()
    assert doubts_of(payroll).endswith("[blind_start_over]") and payroll.kit.report(KIND, RUN) == doubts_of(payroll)


def test_query_that_depends_on_the_sessions_zone__is_a_doubt(payroll, monkeypatch):
    monkeypatch.setattr(LocalBasis, "find_zone_dependent", lambda *_: "SELECT 1")
    payroll.set_day("2026-07-01")
    payroll.settle(period=MONTHS)
    assert doubts_of(payroll).endswith("SELECT 1 [zone_mismatch]")


@pytest.mark.parametrize("passes_check", [True, False])
@pytest.mark.parametrize(
    ("verdict", "error", "state"),
    [("changed", leasehold.BasisChanged, "mixed"), (None, leasehold.NotCommitted, "working")],
)
def test_pin_that_does_not_close_unchanged__keeps_the_period_open(
    payroll, close_pin_with, passes_check, verdict, error, state
):
    close_pin_with(verdict)
    with pytest.raises(error):
        payroll.settle(check=lambda _: passes_check)
    assert payroll.record()[0] == state


def test_change_before_the_pin_has_closed__keeps_the_output_from_finishing(payroll, close_pin_with):
    close_pin_with(None)
    with pytest.raises(leasehold.NotCommitted):
        payroll.settle(output=None)
    payroll.kit.change_basis(KIND, RUN)
    close_pin_with("unchanged")
    with pytest.raises(leasehold.BasisChanged):
        payroll.settle(output=None)
    assert (payroll.settle(output=None, discard=lambda _: None), payroll.positions.count(0)) == ("FINISHED", 2)


def test_watched_table_that_the_chunks_write__is_named_as_the_likely_cause(payroll, show_locks, monkeypatch):
    show_locks(writes="payout")
    monkeypatch.setattr(LocalBasis, "watched_tables", lambda _: {"payout"})
    for has_changed_watch in (False, True):
        monkeypatch.setattr(LocalBasis, "has_changed_watch", has_changed_watch)
        payroll.hooks[0] = lambda: payroll.kit.change_basis(KIND, RUN)
        with pytest.raises(leasehold.BasisChanged) as refusal:
            payroll.settle()
        assert ("The job writes payout too" in str(refusal.value)) == has_changed_watch
