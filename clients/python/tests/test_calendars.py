"""What a job with a calendar refuses and reports."""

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
        payroll.client.release("send", after="pay", to="transfers")
    assert payroll.client.release("send", after="pay", to="transfers", kind=KIND).name == "ALREADY_FINISHED"
