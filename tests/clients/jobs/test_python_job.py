"""What a call of a Python job does in each situation, and with each mistake in the user's code."""

import contextlib
import dataclasses
import functools
import json
import re
import secrets
import urllib.parse
from concurrent.futures import ThreadPoolExecutor

import pytest

from frameworks import client_of, django, leasehold, sqlalchemy, stack_of
from job_checks import ALL_AT_60, ALL_AT_70, WATCH, only, stuck
from leasectl import DATA, PERMISSION, YES, Leasectl
from royalties import Royalties, execute
from services import result_of, state_of
from shops import Shop
from waiting import eventually

Outcome = leasehold.Outcome


@pytest.fixture
def job(client, shop, stack, name):
    shop.query("UPDATE contract SET rate = 70")
    return Royalties(client, shop, stack.database, name)


def operate(place, job, *words):
    where = ["--app-database", job.shop.url or place.database.uri()]
    place.ctl(words[0], f"settlement/{job.run}", *words[1:], "--actor", "ann", "--reason", "a test", *where)


def test_finished_period__returns_without_the_coordinator(place, job):
    assert job() is Outcome.FINISHED
    assert result_of(place, job.run, "finished")["basis"] == "unchanged"
    with leasehold.Client("127.0.0.1:1") as job.client:
        assert job() is Outcome.ALREADY_FINISHED
    assert job.paid() == ALL_AT_70 and job.positions == [0, 10, 20, 30, 40]


def test_another_host__is_no_error(place, job):
    outcomes = []
    with client_of(place) as other, ThreadPoolExecutor() as threads:
        for client in (job.client, other):
            twin = Royalties(client, job.shop, job.shop.connect, job.name)
            job.hooks[10 * len(job.hooks)] = lambda _, twin=twin: outcomes.append(threads.submit(twin).result())
        assert job(ttl=6) is Outcome.FINISHED
    assert outcomes == [Outcome.ELSEWHERE] * 2 and job.paid() == ALL_AT_70


@pytest.mark.default_for("any_mysql-django")
def test_same_basis__continues_with_another_chunk_size(job):
    job.fail_at(20)
    job.shop.query("UPDATE contract SET memo = 'not guarded'")
    job.size = 7
    assert job(discard=job.discard) is Outcome.FINISHED
    assert (job.paid(), job.positions[0], job.discards) == (ALL_AT_70, 20, 0)


def test_nothing_committed__begins_although_an_audit_row_was(job):
    def audit(_):
        job.shop.query(f"INSERT INTO audit VALUES ('{job.name}')")
        raise KeyError("currency")

    job.hooks[0] = audit
    with pytest.raises(KeyError):
        job()
    job.shop.query("UPDATE contract SET rate = 60")
    assert (job(), job.paid()) == (Outcome.FINISHED, ALL_AT_60)


@pytest.mark.default_for("any_mysql-django-UPDATE contract SET rate = 60")
@pytest.mark.parametrize("edit", ["UPDATE contract SET rate = 60", "INSERT INTO share VALUES (7, 1, 'bo')"])
def test_changed_basis__starts_over(job, edit):
    job.fail_at(20)
    job.shop.query("DELETE FROM share")
    job.shop.query(edit)
    assert job(discard=job.discard) is Outcome.FINISHED
    assert (job.paid(), job.discards) == (ALL_AT_60 if "60" in edit else ALL_AT_70, 1)


def test_discard_that_fails__is_repeated_even_if_the_edit_is_undone(job):
    def discard(chunk):
        job.discard(chunk)
        raise KeyError("locked")

    job.fail_at(20)
    job.shop.query("UPDATE contract SET rate = 60")
    with pytest.raises(KeyError):
        job(discard=discard)
    assert job.paid()[0] == 20
    job.shop.query("UPDATE contract SET rate = 70")
    assert (job(discard=job.discard), job.paid()) == (Outcome.FINISHED, ALL_AT_70)


def test_changed_basis_without_discard__waits_for_the_operator(place, job):
    job.fail_at(20)
    job.shop.query("UPDATE contract SET rate = 60")
    with pytest.raises(leasehold.BasisChanged, match="guarded rows of contract changed, after 2 chunks, at 20"):
        job()
    assert job.positions == [] and "at 20" in stuck(place, job) and "contract" in stuck(place, job)
    job.shop.query(f"DELETE FROM settled WHERE job = '{job.name}'")
    operate(place, job, "start-over", "--output-discarded")
    assert (job(), job.paid(), stuck(place, job)) == (Outcome.FINISHED, ALL_AT_60, "")


def test_all_work_committed__finishes_at_one_rate_although_rows_were_edited(place, job, monkeypatch):
    with monkeypatch.context() as patched, pytest.raises(ZeroDivisionError):
        note = leasehold._job.period.work.PeriodWork.after_chunk
        patched.setattr(
            leasehold._job.period.work.PeriodWork,
            "after_chunk",
            lambda *more: note(*more) or 1 / (not more[2].has_ended),
        )
        job()
    job.shop.query("UPDATE contract SET rate = 60")
    expected = (ALL_AT_60, 1) if job.shop.dialect == "mysql" else (ALL_AT_70, 0)  # where only the close compares
    assert (job(discard=job.discard), job.paid(), job.discards) == (Outcome.FINISHED, *expected)
    assert result_of(place, job.run, "finished")["basis"] == "unchanged"


@pytest.mark.default_for("any_mysql-django-_finish_checked", "any_mysql-django-mark_finished")
@pytest.mark.parametrize("lost", ["_finish_checked", "mark_finished"])
def test_crash_around_the_finish__finishes_once(place, job, monkeypatch, lost):
    owner = leasehold.Run if lost == "_finish_checked" else leasehold._job.store.job_store.JobStore
    with monkeypatch.context() as patched, pytest.raises(ZeroDivisionError):
        patched.setattr(owner, lost, lambda one, *_: 1 / bool(owner is leasehold.Run and one.release()))
        job()
    job.shop.query("UPDATE contract SET rate = 60")
    assert job() is (Outcome.FINISHED if owner is leasehold.Run else Outcome.ALREADY_FINISHED)
    finishes = "SELECT count(*) FROM lease.timeline WHERE subject = %s AND event = 'finished'"
    assert (job.paid(), place.database.value(finishes, [job.run])) == (ALL_AT_70, 1)


@pytest.mark.parametrize("is_costly", [False, True])
def test_watched_change__never_finishes_and_undoing_it_continues_only_what_was_compared(job, monkeypatch, is_costly):
    monkeypatch.setattr(leasehold._attempt.pace.Pace, "is_spent", is_costly)
    job.hooks[20] = lambda _: job.shop.query("UPDATE sales SET total = total + 1")
    with pytest.raises(leasehold.BasisChanged):
        job(watch=WATCH, discard=job.discard)
    assert job.paid()[0] == (40 if is_costly else 20)
    job.shop.query("UPDATE sales SET total = total - 1")
    assert job(watch=WATCH, discard=job.discard) is Outcome.FINISHED
    assert (job.paid(), job.discards) == (ALL_AT_70, is_costly)


def test_rows_in_use__queues_and_then_shows_in_stuck(place, job, caplog):
    with client_of(place) as other, ThreadPoolExecutor() as threads:
        blocker = other.run("settlement", f"other-{job.name}", ["contract/3"], database=job.shop.connect)
        with pytest.raises(leasehold.Held):
            job(wait=0)
        assert job.run in stuck(place, job)
        caplog.clear()
        queued = threads.submit(Royalties(job.client, job.shop, job.shop.connect, job.name))
        eventually(lambda: re.search(f"waits for .*other-{job.name}", caplog.text), 60, "the job says that it waits")
        blocker.finish()
        assert (queued.result(), stuck(place, job)) == (Outcome.FINISHED, "")


def test_open_edit__shows_in_stuck(place, job):
    with contextlib.closing(job.shop.connect()) as editor:
        editor.cursor().execute("BEGIN")
        editor.cursor().execute("UPDATE contract SET rate = 60 WHERE id = 1")
        with pytest.raises(leasehold.Held):
            job(wait=0)
    assert job.run in stuck(place, job) and job.positions == []


def test_cancel__stops_it_until_a_retry(place, job):
    def pay(chunk):
        if chunk.position == 20:
            operate(place, job, "cancel")
        return job.pay(chunk)

    with pytest.raises(leasehold.LeaseLost):
        job(pay)
    assert job() is Outcome.STOPPED and job.paid()[0] == 20
    place.ctl("retry", f"settlement/{job.run}", "--actor", "ann", "--reason", "a test")
    assert (job(), job.paid()) == (Outcome.FINISHED, ALL_AT_70)


@pytest.mark.default_for("any_mysql-django")
def test_restored_database__is_not_taken_for_finished_or_paid_again(place, job):
    job()
    job.shop.query(f"DELETE FROM leasehold_job WHERE run = 'settlement/{job.run}'")
    for _ in range(2):
        with pytest.raises(leasehold.LeaseError, match="start-over|stuck"):
            job()
    assert (state_of(place, job.run), job.paid()) == ("failed", ALL_AT_70) and job.run in stuck(place, job)
    assert job.shop.query(f"SELECT state FROM leasehold_job WHERE run = 'settlement/{job.run}'") == [("mixed",)]
    job.shop.query(f"DELETE FROM settled WHERE job = '{job.name}'")
    operate(place, job, "start-over", "--output-discarded")
    assert (job(), job.paid()) == (Outcome.FINISHED, ALL_AT_70)


def test_dropped_table__does_not_pay_again(job):
    job.fail_at(20)
    job.shop.query("DROP TABLE leasehold_job")
    with pytest.raises(leasehold.LeaseError, match="does not show"):
        job()
    assert job.positions == []


def test_no_guard_or_database__fails_before_any_work(place, job):
    with pytest.raises(leasehold.LeaseError, match=r"add \[guard track\] to the set-up file"):
        job(reads=["contract/*", "track/*"])
    with pytest.raises(ValueError, match="database="):
        job(database=None)
    assert state_of(place, job.run) is None and job.positions == []


@pytest.mark.parametrize(
    ("result", "error"), [(None, "leasehold.DONE"), (0, "began at"), (object(), "not object"), (iter(()), "not tuple_")]
)
def test_wrong_position__commits_nothing(job, result, error):
    with pytest.raises((TypeError, ValueError), match=error):
        job(lambda chunk: job.pay(chunk) and result)
    assert job.paid()[0] == 0


@pytest.mark.default_for("any_mysql-django")
def test_chunk_that_commits_and_then_fails__is_not_repeated(job, stack):
    only(stack, "Driver", "SqlAlchemy")

    def commit(chunk):
        chunk.connection.commit()
        raise KeyError("currency")

    job.hooks[0] = commit
    with pytest.raises(KeyError):
        job()
    with pytest.raises(leasehold.BasisChanged, match="committed writes by itself"):
        job()
    assert (job(discard=job.discard), job.paid()) == (Outcome.FINISHED, ALL_AT_70)


@pytest.mark.default_for("any_mysql-django")
def test_chunk_that_rolls_back__does_not_advance(job, stack):
    is_django = type(stack).__name__ == "Django"
    job.hooks[10] = lambda chunk: chunk.connection.set_rollback(True) if is_django else chunk.connection.rollback()
    with pytest.raises(leasehold.NotCommitted):
        job()
    assert (job(), job.paid()) == (Outcome.FINISHED, ALL_AT_70)


@pytest.mark.parametrize("position", [0, 20])
def test_output_in_other_transactions__starts_over_after_a_failure(job, stack, caplog, position):
    with stack_of(job.shop, "django") as second:

        def pay(chunk):
            chunk._connection = second.connection
            try:
                return job.pay(chunk)
            finally:
                chunk._is_connection_used = False

        job.fail_at(position, pay)
        assert "wrote only in other transactions" in caplog.text and job.paid()[0] == position + 10
        assert (job(pay, discard=job.discard), job.paid()) == (Outcome.FINISHED, ALL_AT_70)


def test_session_of_its_own_that_is_left_open__does_not_advance(job, stack):
    only(stack, "SqlAlchemy")
    with stack_of(job.shop, "sqlalchemy") as second:
        job.hooks[0] = lambda _: second.connection.execute(sqlalchemy.text("INSERT INTO audit VALUES ('x')"))
        with pytest.raises(leasehold.NotCommitted, match=r"chunk\.session"):
            job()
    assert job.paid()[0] == 0


def test_call_inside_atomic__is_refused(job, stack):
    only(stack, "Django")
    with django.db.transaction.atomic(using=stack.database), pytest.raises(ValueError, match="outside atomic"):
        job()


@pytest.fixture
def wide_job(job, stack):
    """Its database has a connection for each part."""
    with contextlib.ExitStack() as closing:
        if type(stack).__name__ == "SqlAlchemy":
            job.database = sqlalchemy.create_engine(stack.database.url)
            closing.callback(job.database.dispose)
        yield job


@pytest.mark.parametrize("count", [3, 4])
def test_parts_and_steps__continue_unless_their_number_changes(wide_job, count):
    def summarize(chunk):
        execute(chunk, f"INSERT INTO audit SELECT MAX(job) FROM settled WHERE job = '{job.name}' HAVING count(*) = 40")
        return leasehold.DONE

    job, job.size = wide_job, 5
    steps = {"pay": job.pay, "summary": summarize}
    job.fail_at(15, steps, parts={"pay": 3})
    assert job(steps, parts={"pay": count}, discard=job.discard) is Outcome.FINISHED
    assert (job.paid(), job.discards) == (ALL_AT_70, count != 3)
    assert len(job.shop.query(f"SELECT 1 FROM audit WHERE job = '{job.name}'")) == 1


def test_parts_elsewhere__commit_once_and_stop_with_their_attempt(wide_job):
    job, sent = wide_job, []

    def dispatch(parts):
        sent.extend(leasehold.Part(**json.loads(json.dumps(dataclasses.asdict(part)))) for part in parts)
        for _ in range(2):  # as a queue may deliver it twice
            sent[-1].run(job.pay, job.database)

    with pytest.raises(leasehold.NotCommitted, match="dispatch returned before"):
        job(parts=2, dispatch=dispatch)
    with pytest.raises(leasehold.LeaseLost):
        sent[0].run(job.pay, job.database)
    assert job.paid()[0] == 20
    assert (job(parts=2, dispatch=dispatch), job.paid()) == (Outcome.FINISHED, ALL_AT_70)


@pytest.mark.default_for("any_mysql-django")
def test_successor__fences_a_holder_that_has_no_pin(job):
    def take_over(_):
        job.shop.query(
            f"UPDATE leasehold_job SET fence = fence + 1 WHERE run = 'settlement/{job.run}' AND part = 'main'"
        )

    job.hooks[10] = take_over
    with pytest.raises(leasehold.LeaseLost, match="leasehold_job"):
        job(reads=[])
    assert job.paid()[0] == 10


def test_expect_every__belongs_to_the_job(place, job):
    job(expect_every=3600)
    job(period="2026-07", expect_every=3600)
    listed = [json.loads(line) for line in place.ctl("jobs", "-o", "jsonl", "--limit", "1000", ok=(0, 1)).splitlines()]
    assert len([row for row in listed if job.name in str(row)]) == 1


def test_run__warns_when_once_follows_an_unfinished_generation(job, stack, caplog):
    for is_last in (False, False, True, True):
        caplog.clear()
        with contextlib.suppress(KeyError), job.client.run("settlement", job.name, again=True) as run:
            with stack.transaction(run):
                run.once(stack.connection, "pay")
            job.positions.append("unfinished predecessor" in caplog.text)
            if not is_last:
                raise KeyError("currency")
    assert job.positions == [False, True, True, False]


def test_run__pins_in_djangos_default_database_unless_it_opts_out(place, job, stack, monkeypatch):
    only(stack, "Django")
    monkeypatch.setitem(django.db.connections.settings, "default", stack.connection.settings_dict)
    monkeypatch.setattr(django.db.connections._connections, "default", stack.connection, raising=False)
    with job.client.run("settlement", job.name, ["contract/1"]), pytest.raises(Exception, match="in use|is using"):
        job.shop.query("UPDATE contract SET rate = 60")
    with job.client.run("settlement", f"{job.name}-edit", ["contract/1"], database=False) as run:
        assert bool(run.unguarded) == bool(job.shop.url)


def test_login_without_privileges__is_told_what_to_grant(job, stack):
    only(stack, "Django")
    if job.shop.dialect != "postgresql" or not job.shop.url:
        pytest.skip("MySQL hides the guard instead, and the coordinator's is public")
    login = f"settler_{secrets.token_hex(4)}"

    def connect():
        connection = job.shop.connect()
        connection.cursor().execute(f"SET ROLE {login}")
        return connection

    job.shop.query(f"CREATE ROLE {login}")
    try:
        with pytest.raises(leasehold.LeaseError, match="leasectl apply.*CREATE TABLE IF NOT EXISTS") as refusal:
            job(database=connect)
        job.shop.query(str(refusal.value).partition("on it: ")[2] + f"; GRANT ALL ON leasehold_job TO {login}")
        with pytest.raises(leasehold.LeaseError, match="GRANT USAGE ON SCHEMA lease_guard"):
            job(database=connect)
    finally:
        job.shop.query(f"DROP OWNED BY {login}; DROP ROLE {login}")


@pytest.mark.parametrize("how", ["run", "printed"])
def test_guard_grant__is_all_that_another_login_needs(job, stack, place, how):
    only(stack, "Django")
    if not job.shop.url:
        pytest.skip("the command is for an application's own database")
    shop, is_mysql, name = job.shop, job.shop.dialect == "mysql", f'Set`t"ler {secrets.token_hex(4)}'
    login = f"'{name}'" if is_mysql else '"' + name.replace('"', '""') + '"'
    grant = functools.partial(Leasectl.of(place, app_database=shop.url), "guard", "grant", name + "@%" * is_mysql)
    assert "the login must exist" in grant().check(DATA).err
    shop.query(f"CREATE USER {login} {'IDENTIFIED BY' if is_mysql else 'PASSWORD'} 'secret'")
    try:
        for privilege in ("SELECT ON contract", "SELECT ON share", "INSERT ON settled"):
            shop.query(f"GRANT {privilege} TO {login}")
        shop.query("DROP TABLE IF EXISTS leasehold_job")
        for statement in grant(*["--print-sql"] * (how == "printed")).check(YES).out.split(";")[:-1]:
            shop.query(statement)
        with stack_of(Shop(shop.dialect, shop.login | {"user": name, "password": "secret"}, None), "driver") as driver:
            assert (job(database=driver.database), job.paid()) == (Outcome.FINISHED, ALL_AT_70)
            with job.client.run("settlement", job.name, database=driver.database) as run, driver.transaction(run):
                assert run.once(driver.connection, "pay")
        url = re.sub("//.*@", f"//{urllib.parse.quote(name)}:secret@", shop.url)
        Leasectl.of(place, app_database=url)("guard", "grant", "root" if is_mysql else "pg_monitor").check(PERMISSION)
    finally:
        shop.query(f"DROP USER {login}" if is_mysql else f"DROP OWNED BY {login}; DROP ROLE {login}")
