"""What a job's loop refuses to commit, and how its parts run."""

import contextlib
import dataclasses
import sqlite3
import threading

import pytest
import sqlalchemy
from payroll import JUNE, KIND, Crash

import leasehold
from leasehold._db import sql
from leasehold._job.shutdown import Stopped

RUN = f"pay/{JUNE}"
INSERT = f"INSERT INTO payout (period, amount) VALUES ('{JUNE}', 1)"


def returning(*positions):
    """A job's function that writes one row in each chunk, and returns the positions in order."""
    remaining = iter(positions)

    def work(chunk):
        sql.change(chunk.connection, INSERT)
        return next(remaining)

    return work


def test_output_that_vanishes_halfway__stops_the_attempt_and_is_written_again(payroll):
    def pay(chunk):
        if chunk.position == 3:
            sql.change(chunk.connection, "DELETE FROM payout WHERE payee = 'ann'")
        return payroll.pay(chunk)

    with pytest.raises(leasehold.BasisChanged, match="had 3 rows of this period, and has 2 now"):
        payroll.settle(pay)
    assert payroll.record()[0] == "mixed"
    payroll.positions.clear()
    assert (payroll.settle(), payroll.positions, payroll.paid()) == ("FINISHED", [0, 1, 2, 3], [1, 2, 3])


def test_later_step__may_delete_rows_of_an_earlier_one(payroll):
    def prune(chunk):
        sql.change(chunk.connection, "DELETE FROM payout WHERE amount = %s", chunk.position + 1)
        return leasehold.DONE if chunk.position else 1

    assert (payroll.settle({"pay": payroll.pay, "prune": prune}), payroll.paid()) == ("FINISHED", [3])


@pytest.mark.parametrize("old_position", [0, 1])
def test_loop_that_returns_to_an_old_position__fails_for_good(payroll, old_position):
    with pytest.raises(leasehold.CheckFailed, match=f"returned to the position {old_position}"):
        payroll.settle(returning(1, 2, old_position, leasehold.DONE), output=None)
    assert (payroll.paid(), payroll.record()[0], payroll.ending()) == ([1, 1], "mixed", ("failed", "check_failed"))


@pytest.mark.parametrize(
    ("position", "refusal"),
    [
        (0, "that it began at"),
        (None, "but not None"),
        ("x" * 9999, "at most 10000 bytes, not 10001"),
        ((number for number in [1]), "cannot be async or yield"),
    ],
    ids=["same", "none", "long", "generator"],
)
def test_chunk_without_a_usable_position__commits_nothing(payroll, position, refusal):
    with pytest.raises((TypeError, ValueError), match=refusal):
        payroll.settle(returning(position, leasehold.DONE))
    assert payroll.paid() == []


def test_chunk_that_goes_on_after_a_rollback__does_not_advance(payroll):
    def pay(chunk):
        position = payroll.pay(chunk)
        chunk.connection.rollback()
        return position

    with pytest.raises(leasehold.NotCommitted, match="went on after its transaction had rolled back"):
        payroll.settle(pay)
    assert (payroll.settle(), payroll.paid()) == ("FINISHED", [1, 2, 3])


def test_chunk_that_commits_by_itself_and_crashes__is_not_continued(payroll):
    def pay(chunk):
        payroll.pay(chunk)
        chunk.connection.commit()
        raise Crash

    with pytest.raises(Crash):
        payroll.settle(pay)
    assert (payroll.paid(), payroll.settle(), payroll.paid()) == ([1], "FINISHED", [1, 2, 3])


def test_chunks_that_never_take_their_connection__are_not_continued(payroll, caplog):
    payroll.kit.crash_after(KIND, RUN, 2)
    with pytest.raises(leasehold.LeaseLost):
        payroll.settle(lambda chunk: chunk.position + 1, output=None)
    assert caplog.text.count("a chunk wrote only in other transactions") == 1
    with pytest.raises(leasehold.BasisChanged, match="its position may be behind its output"):
        payroll.settle(output=None)


@pytest.mark.parametrize(("commits", "is_repeated"), [(1, True), (2, False)])
def test_chunk_that_fails_after_commits_elsewhere__is_repeated_only_after_one(
    payroll, engine, caplog, commits, is_repeated
):
    def work(_):
        for number in range(commits):
            with elsewhere.begin() as connection:
                connection.exec_driver_sql(f"CREATE TABLE audit_{number} (id int)")
        raise Crash

    elsewhere, discarded = sqlalchemy.create_engine("sqlite://"), []
    options = {"database": engine, "output": None, "discard": discarded.append}
    with pytest.raises(Crash):
        payroll.settle(work, **options)
    assert (payroll.settle(lambda _: leasehold.DONE, **options), not discarded) == ("FINISHED", is_repeated)
    assert ("and then failed, so it must start over" in caplog.text) != is_repeated


def test_chunk_that_leaves_writes_in_another_transaction__commits_nothing(payroll, engine):
    def work(chunk):
        chunk.session.execute(sqlalchemy.text(INSERT))
        other.exec_driver_sql("CREATE TABLE audit (id int)")
        return leasehold.DONE

    with sqlalchemy.create_engine("sqlite://").connect() as other:
        with pytest.raises(leasehold.NotCommitted, match="left writes in another transaction"):
            payroll.settle(work, database=engine)
    assert payroll.paid() == []


def test_refusal_of_a_fenced_table__is_a_lost_lease(payroll):
    class FenceError(Exception):
        sqlstate = "LE101"

    def work(_):
        raise FenceError("stale fence")

    with pytest.raises(leasehold.LeaseLost, match="whose rows need chunk.fence: stale fence"):
        payroll.settle(work)


def test_parts__continue_each_at_its_own_position(payroll):
    def work(chunk):
        seen.append((chunk.part, chunk.parts, chunk.position))
        sql.change(chunk.connection, INSERT)
        return leasehold.DONE if chunk.position else 1

    seen = []
    payroll.kit.crash_after(KIND, RUN, 3)
    with pytest.raises(leasehold.LeaseLost):
        payroll.settle(work, parts=2)
    assert (payroll.settle(work, parts=2), seen) == ("FINISHED", [(0, 2, 0), (0, 2, 1), (1, 2, 0), (1, 2, 1)])


def test_part_that_fails_on_its_thread__fails_the_call_with_its_own_error(payroll):
    def work(chunk):
        if chunk.part == 1:
            raise Crash
        return leasehold.DONE

    payroll.kit._backend.may_share_transaction = False
    with pytest.raises(Crash):
        payroll.settle(work, parts=2, allow_empty=True)
    assert payroll.client.result_of("pay", JUNE) is None


def test_part_without_a_record__does_no_work(payroll):
    def dispatch(parts):
        dataclasses.replace(parts[0], step="other").run(payroll.pay, payroll.connect)

    with pytest.raises(leasehold.LeaseLost, match="no record of its part 'other'"):
        payroll.settle(reads=[], dispatch=dispatch)
    assert payroll.positions == []


def test_engine_with_autocommit__still_rolls_a_failed_chunk_back(payroll, engine):
    def work(chunk):
        chunk.connection.exec_driver_sql(INSERT)
        raise Crash

    with pytest.raises(Crash):
        payroll.settle(work, database=engine.execution_options(isolation_level="AUTOCOMMIT"))
    assert payroll.paid() == []


@pytest.mark.parametrize("has_changed", [False, True])
def test_parts_that_end_differently__raise_the_error_that_says_most(payroll, has_changed):
    errors = [
        Stopped(),
        Crash(),
        leasehold.BasisChanged({"kind": KIND, "lease": RUN}, "edited") if has_changed else Crash(),
    ]
    all_working = threading.Barrier(len(errors))

    def work(chunk):
        chunk.connection.rollback()  # SQLite has only one writer at a time.
        all_working.wait(30)
        raise errors[chunk.part]

    payroll.kit._backend.may_share_transaction = False
    with pytest.raises(type(errors[-1])):
        payroll.settle(work, parts=len(errors))


def test_output_that_is_slow_to_count__is_counted_at_the_first_write_and_after_a_failure(payroll, monkeypatch):
    def connect():
        connection = payroll.connect()
        connection.set_trace_callback(statements.append)
        return connection

    statements = []
    monkeypatch.setattr("leasehold._job.loop.output_monitor.LEAST_S", -1)
    monkeypatch.setattr("leasehold._job.loop.output_monitor.SHARE", -1)
    payroll.hooks[0] = statements.clear
    payroll.crash_at(3, database=connect)
    assert sum("count(*) FROM payout" in statement for statement in statements) == 2
    payroll.query("DELETE FROM payout WHERE payee = 'cy'")
    assert (payroll.settle(), payroll.paid()) == ("FINISHED", [1, 2, 3])


@pytest.mark.parametrize(
    ("options", "chunks"), [({}, 4), ({"keep": "payout WHERE note = 'paid'"}, 3)], ids=["redoable", "keeps"]
)
def test_watch_that_is_slow__is_compared_only_at_the_end_and_the_plan_says_so(
    payroll, monkeypatch, tmp_path, options, chunks
):
    monkeypatch.setattr("leasehold._attempt.pace.LEAST_S", -1)
    monkeypatch.setattr("leasehold._attempt.pace.SHARE", -1)
    payroll.kit._backend.basis = None  # The watched query really runs.
    rates = sqlite3.connect(path := tmp_path / "rates.db", isolation_level=None)
    rates.execute("CREATE TABLE rate (percent int)")
    options = options | {
        "reads": [],
        "watch": leasehold.Watch("SELECT * FROM rate", database=lambda: sqlite3.connect(path)),
    }
    payroll.hooks[0] = lambda: rates.execute("INSERT INTO rate VALUES (5)")
    with pytest.raises(leasehold.BasisChanged) as refusal:
        payroll.settle(**options)
    assert "The job writes" not in str(refusal.value) and payroll.record()[0] == "mixed"
    assert payroll.query("SELECT commits FROM leasehold_test_job WHERE part = 'main'") == [[chunks]]
    assert (payroll.settle(**options), payroll.record()[1]["lacks"]) == ("FINISHED", ["uncompared_commits"])


def test_loop__notices_any_position_that_it_has_had(payroll):
    with pytest.raises(leasehold.CheckFailed, match="returned to the position 3"):
        payroll.settle(returning(1, 2, 3, 4, 3, leasehold.DONE))


def test_job__closes_the_connection_that_it_has_opened(payroll):
    connection = payroll.connect()
    payroll.settle(database=lambda: connection)
    with pytest.raises(sqlite3.ProgrammingError, match="closed"):
        connection.cursor()


def test_loop_of_another_process__fails_at_an_old_position(payroll):
    def dispatch(parts):
        parts[0].run(returning(1, 0, leasehold.DONE), payroll.connect)

    with pytest.raises(leasehold.CheckFailed, match="returned to the position 0"):
        payroll.settle(reads=[], output=None, dispatch=dispatch)
    assert payroll.record()[0] == "mixed"


def test_chunk_that_goes_on_after_a_refused_write__commits_nothing(payroll):
    def write_elsewhere():
        payroll.kit.expire(KIND, RUN)
        with contextlib.suppress(leasehold.LeaseLost), sqlalchemy.create_engine("sqlite://").begin() as elsewhere:
            elsewhere.exec_driver_sql("CREATE TABLE audit (id int)")

    payroll.hooks[0] = write_elsewhere
    with pytest.raises(leasehold.NotCommitted, match="one of its writes was refused"):
        payroll.settle()
    assert payroll.paid() == []
