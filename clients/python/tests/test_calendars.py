"""What a job with a calendar refuses and reports."""

import itertools
import logging
import signal

import pytest
from payroll import JUNE, KIND

import leasehold
from rule_tables import rows


def months(first=JUNE, zone="UTC", **options):
    return leasehold.Calendar("month", first=first, zone=zone, **options)


def calendar_of(cell):
    every, first = cell.split()
    return leasehold.Calendar(every, first=first, zone="UTC", catch_up=9999)


def never(_):
    return False


@pytest.mark.parametrize(("earlier", "finished", "calendar", "verdict"), rows("spellings", 4))
def test_spelling(payroll, earlier, finished, calendar, verdict):
    payroll.set_day("2025-02-01")
    payroll.settle(lambda _: leasehold.DONE, finished, output=None)
    if earlier != "-":
        payroll.settle(period=calendar_of(earlier), ready=never)
    if verdict == "accepted":
        assert payroll.settle(period=calendar_of(calendar), ready=never) == "NOT_READY"
    else:
        with pytest.raises(leasehold.LeaseError, match="whose days its calendar would settle again"):
            payroll.settle(period=calendar_of(calendar), ready=never)


def test_limit_of_the_first_call__applies_again_only_to_an_earlier_first_period(payroll):
    payroll.set_day("2026-07-01")
    payroll.settle(period=months(catch_up=1))
    payroll.set_day("2026-09-01")
    with pytest.raises(leasehold.LeaseError, match="would settle 3 periods") as refusal:
        payroll.settle(period=months("2026-05", catch_up=1))
    assert refusal.value.finding == "too_many_periods" and "3 periods" in payroll.kit.report(KIND, "pay/2026-05")
    assert [payroll.settle(period=months(catch_up=1)) for _ in range(2)] == ["FINISHED", "ALREADY_FINISHED"]


def test_recorded_period_with_unknown_days__needs_an_explicit_catch_up(payroll):
    payroll.set_day("2026-07-01")
    payroll.settle(period="June")
    with pytest.raises(leasehold.LeaseError, match="the days of the recorded period June are unknown"):
        payroll.settle(period=months())


@pytest.mark.parametrize(("zone", "misfit"), [("Asia/Seoul", "overlaps 9"), ("America/Lima", "leaves a gap of 5")])
def test_changed_zone__is_refused_and_only_reported_for_a_new_first_period(payroll, zone, misfit):
    payroll.set_day("2026-07-02")
    payroll.settle(period=months())
    payroll.set_day("2026-08-02")
    with pytest.raises(leasehold.LeaseError, match=f"{misfit} hours with the period {JUNE}"):
        payroll.settle(period=months(zone=zone))
    assert payroll.settle(period=months("2026-07", zone)) == "FINISHED"
    assert misfit in payroll.kit.report(KIND, "pay/2026-07")


def test_changed_zone__is_refused_once_a_chunk_has_committed(payroll):
    payroll.set_day("2026-07-02")
    payroll.crash_at(0, period=months(zone="Asia/Seoul"))
    payroll.crash_at(1, period=months())
    with pytest.raises(leasehold.LeaseError, match="it is half paid, and its bounds have changed"):
        payroll.settle(period=months(zone="Asia/Seoul"))


def test_chunk__has_the_bounds_in_the_column_zone_but_only_with_a_calendar(payroll):
    def work(chunk):
        bounds.extend([chunk.period_start.isoformat(), chunk.period_end.isoformat()])
        return leasehold.DONE

    bounds = []
    payroll.set_day("2026-07-02")
    with pytest.raises(ValueError, match="has no bounds"):
        payroll.settle(work, output=None)
    payroll.settle(work, months(zone="Asia/Seoul", column_zone="UTC"), output=None)
    assert bounds == ["2026-05-31T15:00:00+00:00", "2026-06-30T15:00:00+00:00"]


def test_follower__reports_once_that_the_first_job_was_redone(payroll, caplog):
    def follow():
        return payroll.settle(lambda _: leasehold.DONE, months(), "state", after="pay", output=None)

    payroll.set_day("2026-07-02")
    payroll.settle()
    assert (follow(), follow(), payroll.kit.report(KIND, f"state/{JUNE}")) == ("FINISHED", "ALREADY_FINISHED", None)
    payroll.start_over()
    payroll.settle()
    for day in ("2026-08-02", "2026-08-04"):
        payroll.set_day(day)
        assert follow() == "NOT_READY"
    assert payroll.kit.report(KIND, f"state/{JUNE}").endswith("[earlier_redone]")
    assert caplog.text.count("[earlier_redone]") == 1


@pytest.mark.parametrize(("position", "paid"), [(0, [1]), (3, [1, 2, 3])])
def test_sigterm__stops_after_the_chunk_and_reaches_the_applications_handler(payroll, position, paid):
    received = []
    payroll.set_day("2026-08-01")
    payroll.hooks[position] = lambda: signal.raise_signal(signal.SIGTERM)
    previous = signal.signal(signal.SIGTERM, handler := lambda number, _: received.append(number))
    try:
        assert (payroll.settle(period=months()), payroll.paid(), received) == ("STOPPED", paid, [signal.SIGTERM])
        assert signal.getsignal(signal.SIGTERM) is handler and payroll.kit.lease(KIND, "pay/2026-07") is None
    finally:
        signal.signal(signal.SIGTERM, previous)


def test_release__needs_a_kind_if_two_kinds_have_its_job(payroll):
    payroll.set_day("2026-06-02")
    for kind in (KIND, "share-ratio"):
        payroll.settle(period=months(), kind=kind, seal=leasehold.Seal(payee="payee", amount="amount"))
    with pytest.raises(leasehold.LeaseError, match="needs a kind, because settlement and share-ratio"):
        payroll.client.release("send", after="pay", to="transfers", approved=bool)
    assert (
        payroll.client.release("send", after="pay", to="transfers", approved=bool, kind=KIND).name == "ALREADY_FINISHED"
    )


def test_release__follows_a_change_of_its_jobs_calendar(payroll):
    payroll.set_day("2026-07-02")
    for delay in (9 * 86400, 0):
        payroll.settle(period=months(delay=delay), seal=leasehold.Seal(payee="payee", amount="amount"))
    assert payroll.client.release("send", after="pay", to="transfers", approved=bool).name == "FINISHED"


def test_release_whose_own_first_period_is_not_recorded__asks_for_it(payroll):
    payroll.set_day("2026-06-02")
    payroll.settle(period=months(), seal=leasehold.Seal(payee="payee", amount="amount"))
    payroll.settle(period=months(), name="send")
    with pytest.raises(leasehold.LeaseError, match="whose first period is not recorded"):
        payroll.client.release("send", after="pay", to="transfers", approved=bool)


def test_respelled_period__is_refused_even_before_any_is_due(payroll):
    payroll.set_day("2026-06-02")
    payroll.settle(period="9999-12")
    assert payroll.settle(period=months()) == "ALREADY_FINISHED"
    payroll.settle(period="202606")
    with pytest.raises(leasehold.LeaseError, match=f"pay/{JUNE} did not begin.* would settle again"):
        payroll.settle(period=months())


def test_search_for_late_rows__skips_the_period_just_finished_and_pauses_if_it_is_slow(payroll, monkeypatch):
    def watch(period):
        asked.append(period.name)
        return f"SELECT * FROM statement WHERE period = '{period}'"

    def readings_on(day):
        asked.clear()
        payroll.set_day(day)
        payroll.settle(period=months(), reads=[], watch=watch)
        return asked.count(JUNE)

    asked = []
    payroll.kit._backend.basis = None  # The watched queries really run.
    monkeypatch.setattr("leasehold._job.late_change_search.clock", itertools.count().__next__)
    assert [readings_on(day) for day in ("2026-07-01", "2026-07-01", "2026-07-02")] == [1, 0, 1]


def test_log__names_the_period_that_holds_others_up_and_warns_only_of_a_cancelled_one(payroll, caplog):
    def log_of_call():
        caplog.clear()
        payroll.settle(period=months())
        return [f"{record.levelname} {record.message}".replace(f"{KIND}/pay/", "") for record in caplog.records]

    payroll.set_day("2026-08-01")
    payroll.crash_at(0, period=months())
    payroll.kit.cancel(KIND, f"pay/{JUNE}")
    caplog.set_level(logging.INFO)
    assert log_of_call() == [
        f"WARNING {JUNE} was cancelled or paused by an operator",
        f"INFO {JUNE} holds up 1 later periods",
    ]
    payroll.kit.retry(KIND, f"pay/{JUNE}")
    payroll.kit.close_period(KIND, f"pay/{JUNE}")
    assert log_of_call() == [f"INFO {JUNE} was closed by an operator", "INFO 2026-07 finished"]


def test_release__takes_no_calendar_from_a_job_without_a_seal(payroll):
    payroll.set_day("2026-06-02")
    payroll.settle(period=months())
    with pytest.raises(leasehold.LeaseError, match="no calendar of a sealed job"):
        payroll.client.release("send", after="pay", to="transfers", approved=bool)


def test_limit_of_the_first_call__applies_again_to_another_length_of_period(payroll):
    payroll.set_day("2026-06-20")
    payroll.settle(period=months())
    with pytest.raises(leasehold.LeaseError, match="would settle 19 periods"):
        payroll.settle(period=leasehold.Calendar("day", first="2026-06-01", zone="UTC"))


def test_calendar_for_a_job_that_has_periods__is_no_trial_that_may_repeat_one(payroll):
    payroll.set_day("2026-07-01")
    payroll.settle(period="2026-05")
    payroll.client.run(KIND, f"pay/{JUNE}").finish()
    with pytest.raises(leasehold.LeaseError, match="Was the database restored"):
        payroll.settle(period=months())


@pytest.mark.parametrize(
    ("state", "misfit"), [("finished", f"it overlaps 9 hours with the period {JUNE}"), ("closed", None)]
)
def test_earlier_first_period__must_fit_the_next_unless_that_is_closed(payroll, state, misfit):
    payroll.set_day("2026-07-02")
    payroll.settle(period=months(zone="Asia/Seoul"))
    payroll.edit_record("state = %s", state)
    payroll.settle(period=months("2026-05"))
    assert payroll.kit.report(KIND, "pay/2026-05") == misfit


def test_late_row__is_found_in_a_later_period_too(payroll):
    options = {
        "period": months(),
        "reads": [],
        "watch": lambda period: f"SELECT * FROM statement WHERE period = '{period}'",
    }
    payroll.kit._backend.basis = None  # The watched queries really run.
    payroll.set_day("2026-08-01")
    payroll.settle(**options)
    payroll.query("INSERT INTO statement VALUES ('2026-07', 1)")
    payroll.set_day("2026-08-03")
    payroll.settle(lambda _: leasehold.DONE, name="import", output=None, reads=[])
    payroll.settle(after="import", **options)
    assert (payroll.kit.report(KIND, f"pay/{JUNE}"), len(payroll.record()[1]["watched"])) == (None, 1)
    assert payroll.kit.report(KIND, "pay/2026-07").endswith("[late_rows]")


@pytest.mark.parametrize(
    ("period", "watch"), [(months(), "SELECT 1"), (JUNE, lambda _: "SELECT 1")], ids=["query", "name"]
)
def test_watch__is_compared_later_only_as_a_function_of_a_calendars_period(payroll, period, watch):
    payroll.kit._backend.basis = None  # The watched queries really run.
    payroll.set_day("2026-07-01")
    assert payroll.settle(period=period, reads=[], watch=watch) == "FINISHED"
    assert payroll.record()[1].keys().isdisjoint(["watched", "doubts"])


def test_output_between_the_bounds__includes_the_periods_first_instant(payroll):
    def work(chunk):
        chunk.connection.execute("INSERT INTO statement VALUES ('2026-06-01 00:00:00', 1)")
        return leasehold.DONE

    payroll.set_day("2026-07-01")
    output = "statement WHERE period >= :start AND period < :end"
    assert payroll.settle(work, months(column_zone="UTC"), output=output) == "FINISHED"


def test_closed_period__keeps_the_plan_that_names_its_output(payroll):
    payroll.set_day("2026-07-01")
    payroll.crash_at(1, period=months())
    _, plan = payroll.record()
    payroll.kit.close_period(KIND, f"pay/{JUNE}")
    payroll.settle(period=months())
    assert payroll.record() == ("closed", plan)
