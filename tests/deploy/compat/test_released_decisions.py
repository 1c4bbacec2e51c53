"""What operators have decided under release 0.8.0 holds after the upgrade: stops, differences and late changes."""

import datetime

import pytest

from application_site import WHO, operate, sites_of, upgraded_application
from leasectl import NO, YES
from money_site import await_counts, earn, received
from waiting import eventually


def month_before(count):
    today = datetime.datetime.now(datetime.UTC)
    year, month = divmod(today.year * 12 + today.month - 1 - count, 12)
    return f"{year}-{month + 1:02}"


# The months are named for what becomes of their late change. Only the first is released before the upgrade.
MONTHS = DISMISSED, LISTED, REDONE = [month_before(count) for count in (3, 2, 1)]


def pay(site, program, period, rows):
    earn(site, period, rows)
    assert program(f"settle {period} any") == "FINISHED"
    if site.app.is_mysql:  # A server that does not say which tables a chunk uses makes a redo doubtful.
        run = f"settlement/royalties/{period}"
        seen = site.place.seen(run, "doubts") if program == site.new else []
        site.ctl("dismiss", run, "--doubts", *seen, *WHO).check(YES)
    program(f"approve {period}")
    assert program(f"release {period}") == "FINISHED"


def redo(site, program, period, rows):
    run = f"settlement/royalties/{period}"
    rates = ["--new-rates"] if program == site.new else []
    site.ctl("start-over", run, "--discard", *rates, "--despite", "send-royalties", *WHO).check(YES)
    pay(site, program, period, rows)


def won(**amounts):
    return [(payee, amount, "KRW") for payee, amount in amounts.items()]


def sell_late(site, month):
    site.app.query("INSERT INTO earning VALUES (%s, 'ann', 5, 'KRW', 0)", month)


def changed_months(site, program):
    """Calls the job as if its pause between two searches had ended."""
    unpause = "last_position = replace(last_position, 'compare_at', 'compared_at')"
    site.app.query(f"UPDATE leasehold_job SET {unpause} WHERE state = 'calendar'")
    assert program(f"settle_months {MONTHS[0]}") == "ALREADY_FINISHED"
    entries = site.ctl("stuck", "--problem", "late_change", "-o", "json").json
    return {entry["subject"].rpartition("/")[2] for entry in entries if entry["code"] == "late_rows"}


def await_paid(site, months):
    expected = {f"{month}/ann/KRW": [75 if month == REDONE else 70] for month in months}
    eventually(lambda: site.bank.received("settlement/monthly/") == expected, 60)


def store_stops(site, old):
    site.app.query("INSERT INTO on_hold VALUES ('cancelled'), ('dismissed')")
    pay(site, old, "stopped", won(cancelled=70, dismissed=70))
    await_counts(site, "stopped", held=2)
    operate(site, "cancel", "stopped", "cancelled").check(YES)
    operate(site, "dismiss", "stopped", "dismissed").check(YES)
    await_counts(site, "stopped", dropped=2)


def store_differences(site, old):
    pay(site, old, "booked", won(kept=70, lowered=70))
    await_counts(site, "booked", sent=2)
    redo(site, old, "booked", won(kept=80, lowered=80))
    await_counts(site, "booked", differs=2)
    for payee in ("kept", "lowered"):
        operate(site, "dismiss", "booked", payee).check(YES)


def store_booked_currency(site, old):
    pay(site, old, "currencies", [("ann", 7, "USD")])
    await_counts(site, "currencies", sent=1)
    redo(site, old, "currencies", [("ann", 8, "USD"), *won(ann=90)])
    await_counts(site, "currencies", differs=2)
    operate(site, "dismiss", "currencies", "ann").check(YES)


def store_late_changes(site, old):
    for month in MONTHS:
        earn(site, month, won(ann=70))
    assert old(f"settle_months {MONTHS[0]}") == "FINISHED"
    plans = site.app.query("SELECT last_position FROM leasehold_job WHERE run LIKE %s AND part = ''", "%/monthly/2%")
    assert ["h64:" in plan for (plan,) in plans] == [site.has_fast_digests] * len(MONTHS)
    old(f"approve {DISMISSED} monthly")
    assert old(f"release_months {MONTHS[0]}") == "NOT_READY"
    await_paid(site, [DISMISSED])
    for month in MONTHS:
        sell_late(site, month)
    assert changed_months(site, old) == set(MONTHS)
    for month in (DISMISSED, REDONE):
        site.ctl("dismiss", f"settlement/monthly/{month}", "--finding", "late_rows", *WHO).check(YES)


@pytest.fixture(scope="module", params=sites_of("0.8.0"))
def site(request):
    with upgraded_application(
        request, store_stops, store_differences, store_booked_currency, store_late_changes
    ) as site:
        yield site


def test_stopped_transfers__outlast_a_redo_until_a_retry(site):
    site.app.query("DELETE FROM on_hold")
    redo(site, site.new, "stopped", won(cancelled=80, dismissed=80, other=5))
    await_counts(site, "stopped", dropped=2, sent=1)
    assert received(site, "stopped") == {"other/KRW": [5]}
    for payee in ("cancelled", "dismissed"):
        operate(site, "retry", "stopped", payee).check(YES)
    await_counts(site, "stopped", sent=3)
    assert received(site, "stopped") == {"cancelled/KRW": [80], "dismissed/KRW": [80], "other/KRW": [5]}


def test_booked_difference__is_paid_and_is_not_booked_again_unasked(site):
    run = "settlement/royalties/booked"
    await_counts(site, "booked", sent=2)
    payments = site.ctl("books", "payments", run, "-o", "json").check(YES).json
    assert [(row["state"], float(row["amount"]), row.get("approver")) for row in payments] == [("paid", 70, None)] * 2
    redo(site, site.new, "booked", won(kept=80, lowered=75))
    differences = site.ctl("books", "differences", run, "-o", "json").check(YES).json
    assert [row["difference"] for row in differences] == ["10", "5"]
    assert "may have been dismissed" in site.ctl("books", "differences", run, "--book", *WHO).check(NO).err
    assert received(site, "booked") == {"kept/KRW": [70], "lowered/KRW": [70]}


def test_currency_that_was_booked_instead_of_sent__is_not_sent_as_well(site):
    redo(site, site.new, "currencies", [("ann", 8, "USD"), *won(ann=90, bo=5)])
    await_counts(site, "currencies", sent=1, failed=1, dropped=1)
    site.ctl("retry", "--kind", "transfers", *WHO).check(YES)
    await_counts(site, "currencies", sent=2, dropped=1)
    assert received(site, "currencies") == {"ann/USD": [7], "bo/KRW": [5]}


def test_redo_after_a_dismissed_late_change__is_in_doubt(site):
    """It comes before the new client's first call, so only the replaced digest shows that the month was corrected."""
    words = ("start-over", f"settlement/monthly/{REDONE}", "--discard", *WHO)
    assert "a correction may have made up" in site.ctl(*words).check(YES).err
    assert site.new(f"settle_months {MONTHS[0]}") == "FINISHED"
    assert "redo_pays_corrected" in site.ctl("stuck", "--problem", "doubted", "-o", "json").out
    run = f"settlement/monthly/{REDONE}"
    site.ctl("dismiss", run, "--doubts", *site.place.seen(run, "doubts"), *WHO).check(YES)


def test_dismissed_late_change__is_listed_again_only_after_another(site):
    assert DISMISSED not in changed_months(site, site.new)
    sell_late(site, DISMISSED)
    assert DISMISSED in changed_months(site, site.new)


def test_late_changes__hold_the_release_until_they_are_dismissed(site):
    assert changed_months(site, site.new) - {DISMISSED} == {LISTED}
    sell_late(site, REDONE)
    assert changed_months(site, site.new) - {DISMISSED} == {LISTED, REDONE}
    for month in (LISTED, REDONE):
        site.new(f"approve {month} monthly")
    assert site.new(f"release_months {MONTHS[0]}") == "NOT_READY"
    waits = site.place.database.query("SELECT lease.finding_in(cause) FROM lease.period_report WHERE code = 'waiting'")
    assert waits == [("release_outdated",)]
    for month, outcome in ((LISTED, "NOT_READY"), (REDONE, "FINISHED")):
        run = f"settlement/monthly/{month}"
        site.ctl("dismiss", run, "--finding", "late_rows", *site.place.seen(run, "late_rows"), *WHO).check(YES)
        assert site.new(f"release_months {MONTHS[0]}") == outcome
    await_paid(site, MONTHS)
