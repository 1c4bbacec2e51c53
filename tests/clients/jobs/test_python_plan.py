"""A Python job that declares its calendar, output, check, readiness, version or the job before it."""

import contextlib
import dataclasses
import datetime
import functools
import pathlib
import shutil
import signal
import sqlite3
import subprocess
import zoneinfo
from concurrent.futures import ThreadPoolExecutor

import pytest

from applications import python
from frameworks import Driver, client_of, leasehold
from job_checks import ALL_AT_60, ALL_AT_70, only
from planned_jobs import APRIL, JUNE, MAY, Calendar, Outcome, Planned, month, since
from royalties import CONTRACTS, execute
from services import state_of
from waiting import eventually

NOTHING = (0, 0, set())


@pytest.fixture
def job(place, client, shop, stack, name):
    for statement in ("UPDATE contract SET rate = 70", "DELETE FROM settled", "DELETE FROM audit"):
        shop.query(statement)
    job = Planned(place, client, shop, stack.database, name)
    job.has_plain_driver = type(stack) is Driver
    return job


def count(chunk, table="settled"):
    return execute(chunk, f"SELECT count(*) FROM {table} WHERE job = '{chunk.period}'")[0][0]


def is_whole(chunk):
    return count(chunk) == CONTRACTS


# ---- the calendar ----


def test_calendar__says_who_lacks_its_zone(job, tmp_path, request):
    (tmp_path / "US").mkdir()
    shutil.copy(pathlib.Path(zoneinfo.TZPATH[0], "America/New_York"), tmp_path / "US/Legacy")
    zoneinfo.reset_tzpath([tmp_path])
    request.addfinalizer(zoneinfo.reset_tzpath)
    with pytest.raises(leasehold.Refused, match="coordinator's PostgreSQL lacks the time zone US/Legacy.*tzdata"):
        job(period=since(1, zone="US/Legacy"))
    assert job.paid() == NOTHING


def test_calendar__settles_what_is_owed_oldest_first(job):
    seen = []

    def pay(chunk):
        seen.append((chunk.period, chunk.period_start.isoformat(), chunk.period_end.isoformat()))
        return job.pay(chunk)

    calendar = since(3, zone="Etc/GMT-9", delay=9 * 3600)
    job.fail_at(20, pay, period=calendar)
    assert job.problems()[JUNE] == f"owed: it waits for {job.name}/{APRIL}"
    assert job.problems()[APRIL].count("at its next call. If your fix changes its results, raise its version") == 1
    assert [job(pay, calendar), job(pay, calendar)] == [Outcome.FINISHED, Outcome.ALREADY_FINISHED]
    assert ([job.paid(one) for one in (APRIL, MAY, JUNE)], job.problems()) == ([ALL_AT_70] * 3, {})
    assert seen == sorted(seen) and seen[-1] == (JUNE, f"{JUNE}-01T00:00:00+09:00", f"{month(0)}-01T00:00:00+09:00")


def test_calendar__is_taken_on_without_paying_again(job):
    job(period=APRIL, output=None)
    job.fail_at(20, period=MAY, output=None)
    assert job(period=since(3), check=is_whole) is Outcome.FINISHED
    assert [job.paid(one) for one in (APRIL, MAY, JUNE)] == [ALL_AT_70] * 3 and job.positions[0] == 20


@pytest.mark.parametrize("old", [JUNE.replace("-", ""), JUNE.replace("-", "/"), f"{JUNE}-15", "June"])
def test_calendar__refuses_the_days_of_a_period_with_another_name(job, old):
    job(period=old)
    with pytest.raises(leasehold.LeaseError, match=f"period {old}"):
        job()
    assert job.paid() == NOTHING and job.problems()[JUNE].startswith("blocked: ")


def test_calendar__bounds_only_the_first_call(job, monkeypatch):
    with pytest.raises(leasehold.LeaseError, match="would settle 5 periods.*set catch_up to 5"):
        job(period=since(5))
    assert job.positions == [] and "catch_up" in job.problems()[month(5)]
    with monkeypatch.context() as earlier:
        then = datetime.datetime.fromisoformat(f"{month(4)}-02T00:00:00+00:00")
        earlier.setattr(leasehold._backend.current, "now", lambda: then)
        job(period=since(5))
    job.size = 100
    assert (job(period=since(5)), job.paid(), job.problems()) == (Outcome.FINISHED, ALL_AT_70, {})


def test_chunk__identifies_its_server_once(job, stack, monkeypatch):
    only(stack, "Django")
    drivers, counts, describe = [], [], leasehold._db.sql.describe
    monkeypatch.setattr(leasehold._db.sql, "describe", lambda driver: drivers.append(driver) or describe(driver))
    job.hooks = dict.fromkeys((10, 30), lambda _: counts.append(len(drivers)))
    assert (job(), counts[1] - counts[0]) == (Outcome.FINISHED, 2)


def test_nothing_owed__costs_the_same_queries_after_ten_years(job, stack, monkeypatch):
    only(stack, "Django")
    today, queries, rows = datetime.datetime.now(datetime.UTC).date(), [], leasehold._db.sql.rows
    monkeypatch.setattr(leasehold._db.sql, "rows", lambda *more: queries.append(more[1]) or rows(*more))
    counts = []
    for days in (8, 3653):
        job.name, names = f"{job.name}{days}", [str(today - datetime.timedelta(ago)) for ago in range(days, -2, -1)]
        values = ", ".join(f"('settlement/{job.name}/{day}', '', 1, 1, 'finished')" for day in names)
        call = functools.partial(job, period=Calendar("day", first=names[0], zone="UTC"), watch=lambda _: "SELECT 1")
        job(period=f"{today.year - 20}-01")  # which creates the table
        job.shop.query(f"INSERT INTO leasehold_job (run, part, fence, commits, state) VALUES {values}")
        job.shop.query("DELETE FROM settled")
        monkeypatch.setattr(leasehold._job.late_change_search, "FREE_S", 3600)
        for _ in range(3):  # A long calendar notes that it owes nothing, and then ignores the future rows.
            call()
        with monkeypatch.context() as cut_off, leasehold.Client("127.0.0.1:1") as unconnected:
            cut_off.setattr(job, "client", unconnected)
            queries.clear()
            assert call() is Outcome.ALREADY_FINISHED and not unconnected._connections
        counts.append(len(queries))
    assert counts[0] == counts[1] <= 12


@pytest.mark.parametrize(
    ("options", "error"),
    [
        ({"output": "settled"}, "name a table and its period column"),
        ({"output": "settled.job; DROP TABLE contract"}, "name a table and its period column"),
        ({"output": "settled.month"}, "cannot use the output settled.month"),
        ({"output": "settled.rate"}, "cannot use the output settled.rate"),
        ({"version": "2"}, "whole number"),
        ({"check": True}, "functions"),
        ({"ready": lambda _: None}, "must return True or False"),
        ({"period": datetime.date(2026, 6, 1)}, "Calendar or a name"),
    ],
)
def test_bad_declaration__fails_before_any_work(job, options, error):
    with pytest.raises((ValueError, TypeError), match=error):
        job(**options)
    assert job.positions == []


# ---- the output ----


@pytest.mark.parametrize("cure", ["close", "delete"])
def test_foreign_rows__block_the_period_and_the_later_ones(job, cure):
    Planned(job.place, job.client, job.shop, job.database, f"old-{job.name}")(period=MAY)
    for _ in range(2):
        with pytest.raises(leasehold.LeaseError, match="has 40 rows of this period, which the job did not write"):
            job(period=since(2))
    assert job.positions == [] and "--paid-elsewhere" in job.problems()[MAY]
    if cure == "close":
        job.operate("close", "--paid-elsewhere", period=MAY)
    else:
        job.shop.query("DELETE FROM settled")
    assert (job(period=since(2)), job.paid(MAY), job.paid(), job.problems()) == (
        Outcome.FINISHED,
        *[ALL_AT_70] * 2,
        {},
    )
    assert job.positions.count(0) == (1 if cure == "close" else 2)


def test_shared_output__is_told_apart_by_a_condition(job):
    def pay(chunk):
        execute(chunk, f"INSERT INTO audit VALUES ('{chunk.period}')")
        return job.pay(chunk)

    job.shop.query("UPDATE contract SET rate = 5")
    Planned(job.place, job.client, job.shop, job.database, f"fees-{job.name}")()
    job.shop.query("UPDATE contract SET rate = 70")
    output = ["`settled`.job WHERE rate > 5 OR job LIKE '%?'", '"audit"."job"']
    job.fail_at(20, pay, output=output)
    job.shop.query("UPDATE contract SET rate = 60")
    assert (job(pay, output=output), job.paid()) == (Outcome.FINISHED, (2 * CONTRACTS, CONTRACTS, {5, 60}))
    assert job.shop.query("SELECT count(*) FROM audit") == [(5,)]


@pytest.mark.parametrize("condition", ["true", "contract_id = 17"])
def test_rows_that_are_gone__start_the_period_over(job, monkeypatch, condition):
    monkeypatch.setattr(leasehold._job.loop.output_monitor, "LEAST_S", 0)
    monkeypatch.setattr(leasehold._job.loop.output_monitor, "SHARE", 0)
    job.fail_at(20)
    job.shop.query(f"DELETE FROM settled WHERE {condition}")
    assert (job(), job.paid(), job.positions[0]) == (Outcome.FINISHED, ALL_AT_70, 0)


def test_rows_that_vanish_during_the_work__do_not_finish(job):
    job.hooks[30] = lambda chunk: execute(chunk, "DELETE FROM settled WHERE contract_id < 35")
    with pytest.raises(leasehold.BasisChanged, match="had 30 rows of this period, and has 6"):
        job()
    assert (job(), job.paid()) == (Outcome.FINISHED, ALL_AT_70)


def test_later_step__may_delete_rows(job):
    def trim(chunk):
        execute(chunk, f"DELETE FROM settled WHERE contract_id = {chunk.position + 1}")
        job.hooks.pop(chunk.position, lambda _: None)(chunk)
        return chunk.position + 1 if chunk.position < 4 else leasehold.DONE

    job.fail_at(2, {"pay": job.pay, "trim": trim})
    assert (job({"pay": job.pay, "trim": trim}), job.paid()[0], job.positions) == (Outcome.FINISHED, 35, [])


def test_discard_that_leaves_rows__blocks(job):
    job.fail_at(20)
    job.shop.query("UPDATE contract SET rate = 60")
    with pytest.raises(leasehold.BasisChanged, match="its discard has left 15 rows"):
        job(discard=lambda chunk: execute(chunk, "DELETE FROM settled WHERE contract_id <= 5"))
    assert job.paid()[0] == 20 and "--output-discarded" in job.problems()[JUNE]


def test_wrongly_declared_output__is_paid_once_and_reported(job):
    for _ in range(3):
        with pytest.raises(leasehold.BasisChanged, match="the declared output may be wrong"):
            job(output="audit.job")
    assert job.paid() == ALL_AT_70 and "may be wrong" in job.problems()[JUNE]


@pytest.mark.parametrize("has_summary", [False, True])
def test_empty_period__is_tried_again_until_its_import_arrives(job, has_summary):
    def pay(chunk):
        execute(chunk, "SELECT rate, count(*) FROM contract GROUP BY rate")
        columns = f"'{chunk.period}', id, rate, {chunk.fence}"
        execute(chunk, f"INSERT INTO settled SELECT {columns} FROM contract WHERE memo = '{job.name}'")
        return leasehold.DONE

    def summarize(chunk):
        execute(chunk, f"INSERT INTO audit VALUES ('{chunk.period}')")
        return leasehold.DONE

    steps = {"pay": pay} | ({"summary": summarize} if has_summary else {})
    call = functools.partial(job, steps, output=["settled.job", "audit.job"])
    assert [call(), call()] == [Outcome.NOT_READY] * 2 and "ended empty" in job.problems()[JUNE]
    job.shop.query(f"UPDATE contract SET memo = '{job.name}'")
    assert (call(), job.paid()) == (Outcome.FINISHED, ALL_AT_70)
    assert job.shop.query("SELECT count(*) FROM audit") == [(has_summary,)]
    if has_summary:
        job.check_started_over_cleanly()
    else:
        assert job.problems() == {}


def test_empty_period__finishes_if_that_is_allowed(job):
    assert job(lambda _: leasehold.DONE, allow_empty=True) is Outcome.FINISHED


def test_parts_elsewhere__know_the_output_and_the_bounds(job):
    def pay(chunk):
        assert chunk.period_start.strftime("%Y-%m") == JUNE
        return job.pay(chunk)

    def dispatch(parts):
        for part in parts:
            leasehold.Part(**dataclasses.asdict(part)).run(pay, job.database)

    job.fail_at(19, parts=2, dispatch=dispatch)
    job.shop.query("DELETE FROM settled")
    assert (job(parts=2, dispatch=dispatch), job.paid()) == (Outcome.FINISHED, ALL_AT_70)


def test_position_that_cycles__fails_the_period(job):
    with pytest.raises(leasehold.CheckFailed, match="returned to the position 10"):
        job(lambda chunk: job.pay(chunk) % 30 or 10)
    with pytest.raises(leasehold.LeaseError, match="needs an operator"):
        job()
    assert job.paid()[0] == 20 and "must be unique" in job.problems()[JUNE]
    job.operate("retry")
    assert (job(), job.paid(), job.positions[3]) == (Outcome.FINISHED, ALL_AT_70, 0)


def test_position_that_cycles__is_found_beyond_the_remembered_ones(job, monkeypatch):
    monkeypatch.setattr(leasehold._job.loop.positions, "POSITIONS_KEPT", 2)
    with pytest.raises(leasehold.CheckFailed):
        job(lambda chunk: chunk.position + 1 if chunk.position < 9 else 5)


def pay_two_tables(job):
    """Albums and then tracks, whose ids overlap. It finds its place in the output."""

    def pay(chunk):
        done = count(chunk)
        if done == 6:
            return leasehold.DONE
        execute(chunk, f"INSERT INTO settled VALUES ('{chunk.period}', {done}, 70, {chunk.fence})")
        return done % 3 + 1

    return pay


@pytest.mark.parametrize("is_elsewhere", [False, True])
def test_position_that_recurs__is_refused_also_without_declarations(job, is_elsewhere):
    def dispatch(parts):
        leasehold.Part(**dataclasses.asdict(parts[0])).run(pay, job.database)

    pay = pay_two_tables(job)
    with pytest.raises(leasehold.LeaseError, match="returned to the position 1,"):
        job(pay, JUNE, output=None, dispatch=dispatch if is_elsewhere else None)
    assert job.paid()[0] == 3


# ---- check, readiness and version ----


def test_check__fails_the_period_until_the_code_is_corrected(job):
    def pay_too_few(chunk):
        return leasehold.DONE if chunk.position == 30 else job.pay(chunk)

    def is_paid(chunk):
        assert count(chunk) == CONTRACTS, f"{count(chunk)} payouts"
        return True

    with pytest.raises(leasehold.CheckFailed, match="its check is_paid failed: 30 payouts"):
        job(pay_too_few, check=is_paid)
    with pytest.raises(leasehold.LeaseError, match="needs an operator"):
        job(pay_too_few, check=is_paid)
    job.operate("retry")
    with pytest.raises(leasehold.CheckFailed, match="its check total returned false"):
        job(pay_too_few, check={"sign": lambda _: True, "total": is_whole})
    assert job.positions == [0, 10, 20] and "its result is wrong" in job.problems()[JUNE]
    job.operate("retry")
    assert (job(check=is_paid, version=1), job.paid()) == (Outcome.FINISHED, ALL_AT_70)
    job.check_started_over_cleanly()


def test_check__runs_while_the_rows_are_frozen_and_its_error_is_an_ordinary_failure(job):
    with pytest.raises(Exception, match="in use|is using"):
        job(check=lambda _: job.shop.query("UPDATE contract SET rate = 60"))
    assert (job(check=is_whole), job.positions.count(0)) == (Outcome.FINISHED, 1)


def test_check__is_no_alarm_if_the_basis_changed_after_the_last_chunk(job):
    def is_current(chunk):
        return not execute(
            chunk, "SELECT 1 FROM settled JOIN contract c ON id = contract_id AND c.rate <> settled.rate"
        )

    with pytest.raises(ZeroDivisionError):
        job(check=lambda _: 1 / 0)
    job.shop.query("UPDATE contract SET rate = 60")
    assert (job(check=is_current), job.paid()) == (Outcome.FINISHED, ALL_AT_60)


def test_readiness__waits_without_a_lease_and_holds_up_later_periods(job):
    call = functools.partial(job, period=since(2), ready=lambda chunk: count(chunk, "audit") > 0)
    job.shop.query(f"INSERT INTO audit VALUES ('{JUNE}')")
    assert (call(), state_of(job.place, f"{job.name}/{MAY}"), job.positions) == (Outcome.NOT_READY, None, [])
    assert job.problems()[MAY].startswith("owed: at the job's last call, its readiness function says no")
    job.shop.query(f"INSERT INTO audit VALUES ('{MAY}')")
    assert (call(), job.paid(MAY), job.paid(), job.problems()) == (Outcome.FINISHED, ALL_AT_70, ALL_AT_70, {})


def test_versions__in_a_rolling_deployment_let_the_newer_win(job):
    job.fail_at(20, version=1)
    job.bonus = -10
    job.fail_at(10, version=2)
    assert (job(version=1), job.paid()) == (Outcome.NOT_READY, (10, 10, {60}))
    assert "version 2 has begun it" in job.problems()[JUNE]
    assert (job(version=2), job.paid(), job.positions[0]) == (Outcome.FINISHED, ALL_AT_60, 10)


def test_older_version__goes_on_after_a_start_over(job):
    job.fail_at(20, version=2)
    job.operate("start-over", "--discard")
    assert (job(version=1), job.paid()) == (Outcome.FINISHED, ALL_AT_70)


@pytest.mark.parametrize("order", [("sum", "pay"), ("pay", "sum", "more")])
def test_other_steps__start_over_before_any_write(job, order):
    steps = {"pay": job.pay, "sum": lambda _: leasehold.DONE, "more": lambda _: leasehold.DONE}
    job.fail_at(20, {step: steps[step] for step in ("pay", "sum")})
    assert (job({step: steps[step] for step in order}), job.paid(), job.positions[0]) == (
        Outcome.FINISHED,
        ALL_AT_70,
        0,
    )


@pytest.mark.parametrize("is_complete", [False, True])
def test_cancel__and_a_correction_never_finish_at_the_old_rates(job, monkeypatch, is_complete):
    with monkeypatch.context() as patched, pytest.raises((leasehold.LeaseError, ZeroDivisionError)):
        finish = leasehold.Run._finish_checked
        patched.setattr(leasehold.Run, "_finish_checked", lambda *more: (job.operate("cancel"), finish(*more)))
        job(check=lambda _: is_complete or 1 / 0)
    job.operate("cancel", ok=(0, 1))
    job.shop.query("UPDATE contract SET rate = 60")
    assert job() is Outcome.STOPPED
    job.operate("retry")
    assert (job(), job.paid()) == (Outcome.FINISHED, ALL_AT_60)


# ---- over a job's life ----


@pytest.mark.parametrize("cause", ["redo", "restore"])
def test_older_period__is_owed_again(job, cause):
    job(period=since(2))
    job.shop.query("UPDATE contract SET rate = 60")
    if cause == "restore":
        job.shop.query(f"DELETE FROM leasehold_job WHERE run = 'settlement/{job.name}/{MAY}'")
        job.shop.query(f"DELETE FROM settled WHERE job = '{MAY}'")
        with pytest.raises(leasehold.LeaseError, match="restored"):
            job(period=since(2), ready=lambda _: False)
        assert " --discard --actor" in job.problems()[MAY]
    job.operate("start-over", "--discard", "--new-rates", period=MAY)
    assert list(job.problems()) == [MAY]
    assert (job(period=since(2)), job.paid(MAY), job.paid()) == (Outcome.FINISHED, ALL_AT_60, ALL_AT_70)
    if cause == "redo":
        job.check_started_over_cleanly(MAY)
    else:
        assert job.problems() == {}


def test_late_row__is_reported_once_and_a_current_one_never(job, monkeypatch):
    monkeypatch.setattr(leasehold._job.late_change_search, "FREE_S", 3600)

    def watch(period):
        return ["SELECT total FROM sales", f"SELECT job FROM audit WHERE job = '{period.name}'"]

    call = functools.partial(job, period=since(2), watch=watch)
    call()
    job.shop.query("UPDATE sales SET total = total + 1")
    assert (call(), job.problems()) == (Outcome.ALREADY_FINISHED, {})
    for _ in range(2):
        job.shop.query(f"INSERT INTO audit VALUES ('{MAY}')")
        call()
        assert list(job.problems()) == [MAY] and "late_change" in job.problems()[MAY]
        job.operate("dismiss", period=MAY)
        assert (call(), job.problems()) == (Outcome.ALREADY_FINISHED, {})


def test_second_job__waits_for_the_first_and_never_starts_over(job):
    def send(chunk):
        query = f"SELECT contract_id FROM settled WHERE contract_id > {chunk.position} ORDER BY 1 LIMIT 10"
        page = execute(chunk, query)
        for _ in page:
            execute(chunk, f"INSERT INTO audit VALUES ('{chunk.period}')")
        sender.hooks.pop(chunk.position, lambda _: None)(chunk)
        return page[-1][0] if page else leasehold.DONE

    sender = Planned(job.place, job.client, job.shop, job.database, f"send-{job.name}")
    options = {"reads": [], "after": job.name, "output": "audit.job"}
    job.fail_at(20)
    assert sender(send, **options) is Outcome.NOT_READY and (list(job.problems()), sender.problems()) == ([JUNE], {})
    cause = job.place.database.value("SELECT cause FROM lease.period_report WHERE job = %s", [sender.name])
    assert "has not finished this period" in cause
    job()
    sender.fail_at(20, send, **options)
    job.operate("start-over", "--discard", ok=(1,))
    assert job() is Outcome.ALREADY_FINISHED
    job.operate("start-over", "--discard", "--despite", sender.name)
    assert (sender(send, **options), job()) == (Outcome.NOT_READY, Outcome.FINISHED)
    with pytest.raises(leasehold.BasisChanged, match=f"the period of the job {job.name} changed"):
        sender(send, **options)
    assert job.shop.query("SELECT count(*) FROM audit") == [(20,)]


@pytest.mark.parametrize("is_half_paid", [False, True])
def test_new_sqlite_file__begins_again(client, name, tmp_path, is_half_paid):
    def pay(chunk):
        chunk.connection.execute("INSERT INTO payout VALUES (?)", [chunk.period])
        return leasehold.DONE

    def settle(file, **options):
        connect = functools.partial(sqlite3.connect, tmp_path / file)
        connect().execute("CREATE TABLE payout (period)")
        client.settle(name, since(2), pay, reads=[], output="payout.period", database=connect, **options)
        return connect().execute("SELECT * FROM payout").fetchall()

    with pytest.raises(ZeroDivisionError) if is_half_paid else contextlib.nullcontext():
        settle("first.db", check=lambda _: 1 / (not is_half_paid) > 0)
    assert settle("second.db") == [(MAY,), (JUNE,)]


def test_second_trial__that_is_killed_goes_on_but_a_later_loss_is_no_trial(client, name, tmp_path, monkeypatch):
    def settle(file, is_killed=False):
        def pay(chunk):
            chunk.connection.execute("INSERT INTO payout VALUES (?)", [chunk.period])
            return 1 / 0 if is_killed else leasehold.DONE

        connect = functools.partial(sqlite3.connect, tmp_path / file)
        connect().execute("CREATE TABLE IF NOT EXISTS payout (period)")
        client.settle(name, since(3), pay, reads=[], output="payout.period", database=connect)
        return [period for (period,) in connect().execute("SELECT * FROM payout")]

    settle("first.db")
    with monkeypatch.context() as earlier:
        then = datetime.datetime.fromisoformat(f"{JUNE}-02T00:00:00+00:00")
        earlier.setattr(leasehold._backend.current, "now", lambda: then)
        with pytest.raises(ZeroDivisionError):
            settle("second.db", is_killed=True)
        assert settle("second.db") == [APRIL, MAY]
    with pytest.raises(leasehold.LeaseError, match="restored"):
        settle("second.db")


def test_guard_database__may_be_another_than_the_outputs(job, tmp_path):
    def pay(chunk):
        with pytest.raises(Exception, match="in use|is using"):
            job.shop.query("UPDATE contract SET rate = 60")
        chunk.connection.execute("INSERT INTO payout VALUES (?)", [chunk.period])
        return leasehold.DONE

    connect = functools.partial(sqlite3.connect, tmp_path / "output.db")
    connect().execute("CREATE TABLE payout (period)")
    assert job(pay, database=connect, guard_database=job.database, output="payout.period") is Outcome.FINISHED


# ---- shutdown ----


def test_closing_client__stops_the_job_at_its_next_chunk_and_thaws_the_rows(place, job):
    first_client, closing = job.client, []

    def close(_):
        closing.append(threads.submit(job.client.close))
        eventually(lambda: all(stop.is_asked for stop in job.client._calls._threads), 30, "the client closes")

    with client_of(place) as job.client, ThreadPoolExecutor() as threads:
        job.hooks[10] = close
        assert (job(), job.paid()[0]) == (Outcome.STOPPED, 20)
        closing[0].result()
    job.shop.query("UPDATE contract SET rate = 60")
    job.client = first_client
    assert (job(wait=0), job.paid()) == (Outcome.FINISHED, ALL_AT_60)


TERMINATED = """
import os, signal, sys, leasehold, {driver}

def pay(chunk):
    chunk.connection.cursor().execute("INSERT INTO audit VALUES ('chunk')")
    if chunk.position == 1:
        os.kill(os.getpid(), signal.SIGTERM)
    return chunk.position + 1 if chunk.position < 9 else leasehold.DONE

if {has_handler}:
    signal.signal(signal.SIGTERM, lambda *_: print("handled"))
with leasehold.Client(database=lambda: {driver}.connect(**{login!r})) as client:
    print(client.settle(sys.argv[1], "06", pay, reads="contract/*").name)
"""


@pytest.mark.parametrize("has_handler", [False, True])
def test_sigterm__stops_the_job_at_its_next_chunk_and_thaws_the_rows(place, job, stack, has_handler):
    only(stack, "Django")
    driver = "pymysql" if job.shop.dialect == "mysql" else "psycopg2"
    program = TERMINATED.format(driver=driver, login=job.shop.login, has_handler=has_handler)
    command = [*python(), "-c", program, job.name]
    ended = subprocess.run(command, env=place.environment(), capture_output=True, text=True, timeout=120, check=False)
    expected = (0, ["handled", "STOPPED"]) if has_handler else (-signal.SIGTERM, [])
    assert (ended.returncode, ended.stdout.split()) == expected, ended.stderr
    assert (job.shop.query("SELECT count(*) FROM audit"), state_of(place, f"{job.name}/06")) == ([(2,)], "free")
    job.shop.query("UPDATE contract SET rate = 60")
