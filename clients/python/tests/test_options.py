"""Invalid options of jobs, calendars, releases and Senders are refused with their cause."""

from datetime import timedelta
from decimal import Decimal

import pytest
from payroll import JUNE

import leasehold
from leasehold import Seal

JOBS = [
    ({"name": "a/b"}, "has no slash"),
    ({"after": "a/b"}, "has no slash"),
    ({"after": "pay"}, "cannot come after itself"),
    ({"version": -1}, "a whole number"),
    ({"version": 2**31}, "a whole number"),
    ({"version": True}, "a whole number"),
    ({"check": True}, "are functions"),
    ({"work": {"pay": 1}}, "a job's work is a function"),
    ({"work": {"a": print, "b": print}, "parts": 2}, "names those that have parts"),
    ({"parts": 0}, "invalid parts"),
    ({"parts": 1001}, "invalid parts"),
    ({"parts": {"other": 2}}, "invalid parts"),
    ({"keep": "earning"}, "invalid keep"),
    ({"keep": "payout REFERENCES earning.id"}, "invalid keep"),
    ({"keep": "1"}, "invalid keep"),
    ({"output": ["payout.period", "advance.payee REFERENCES payee"]}, "must refer to table.column"),
    ({"output": 7}, "give the period's column"),
    ({"output": "payout period"}, "name a table and its period column"),
    ({"output": "payout.month"}, "cannot use the output payout.month .* no such column"),
    ({"output": None, "seal": Seal(payee="payee", amount="amount")}, "the job needs output"),
    ({"seal": Seal(payee="payee", amount="payee")}, "different columns"),
    ({"seal": Seal(payee="payee", amount="amount", currency=" ")}, "different columns"),
    ({"seal": Seal(payee="payee", amount=7)}, "invalid column 7"),
    ({"ready": lambda _: None}, "ready function must return True or False"),
    ({"check": lambda _: (0,)}, "check function must return True or False"),
    ({"totals": lambda _: [1]}, "must return a dict"),
    ({"totals": lambda _: {str(number): 1 for number in range(51)}}, "at most 50 names"),
    ({"totals": lambda _: {"sum": 1.5}}, "an int or a Decimal"),
    ({"totals": lambda _: {"sum": True}}, "an int or a Decimal"),
    ({"totals": lambda _: {"sum": Decimal("NaN")}}, "a finite number"),
    ({"totals": lambda _: {"sum": 10**100}}, "at most 100 characters"),
]
CALENDARS = [
    ({"every": "year"}, "not 'year'"),
    ({"catch_up": -1}, "catch_up must be"),
    ({"catch_up": 1.5}, "catch_up must be"),
    ({"first": 202606}, "first must be a month"),
    ({"late_after": timedelta(days=367)}, "late_after must be from 0 to 366 days"),
    ({"column_zone": "Asia/Nowhere"}, "is unknown"),
]
RELEASES = [
    ({"approve_within": timedelta(days=401)}, "0 to 400 days"),
    ({"approve_within": -1}, "0 to 400 days"),
    ({"first": JUNE}, "leave out the period"),
    ({"period": "2026/06"}, "has no slash"),
]
SENDERS = [
    ({"database": None}, "needs the database"),
    ({"send": None}, "are functions"),
    ({"find": "yes"}, "are functions"),
    ({"keys_last": timedelta(seconds=599)}, "at least 600 seconds"),
    ({"payee": 7}, "invalid column 7"),
]


@pytest.mark.parametrize(("options", "refusal"), JOBS)
def test_job(payroll, options, refusal):
    with pytest.raises((TypeError, ValueError), match=refusal):
        payroll.settle(**options)
    assert payroll.client.result_of("pay", JUNE) is None


@pytest.mark.parametrize(("options", "refusal"), CALENDARS)
def test_calendar(options, refusal):
    with pytest.raises(ValueError, match=refusal):
        leasehold.Calendar(**{"every": "month", "first": JUNE, "zone": "UTC"} | options)


@pytest.mark.parametrize(("options", "refusal"), RELEASES)
def test_release(payroll, options, refusal):
    with pytest.raises(ValueError, match=refusal):
        payroll.client.release("send", after="pay", to="transfers", approved=bool, **{"period": JUNE} | options)


@pytest.mark.parametrize(("options", "refusal"), SENDERS)
def test_sender(payroll, options, refusal):
    with pytest.raises((TypeError, ValueError), match=refusal):
        leasehold.Sender(**{"send": print, "database": payroll.connect} | options)
