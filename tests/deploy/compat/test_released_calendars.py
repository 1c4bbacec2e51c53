"""The calendars, the outbox and the files that release 0.5.0 stored through the upgrade."""

import pytest

import release
from job_site import EARLIER, HALF, LATER, SERVERS, assert_paid_once, problems, upgraded_site
from test_released_jobs import (  # noqa: F401
    test_stored_outbox__runs_each_row_once,
    test_stored_periods__are_recognized_and_continued,
)
from waiting import eventually

pytestmark = pytest.mark.early


@pytest.fixture(scope="module", params=SERVERS)
def site(request, postgres, kafka, build):
    with upgraded_site(release.V0_5_0, request, postgres, kafka, build) as site:
        yield site


@pytest.mark.parametrize("client", ["python", "spring"])
def test_stored_calendar__is_continued_with_the_job_after_it(site, client):
    assert site.new.catch_up(client, EARLIER) == "FINISHED FINISHED"
    for table, period, count in ("payout", EARLIER, 40), ("payout", LATER, HALF), ("transfer", EARLIER, HALF):
        assert site.new.payouts(client, period, table)[:count] == site.stored[table, client, period], "it started over"
    for period in (EARLIER, LATER):
        assert_paid_once(site, client, period)
        assert_paid_once(site, client, period, table="transfer")
    assert problems(site, f"{client}-") == []


@pytest.mark.parametrize("client", ["python", "spring"])
def test_stored_calendar__reports_only_a_real_late_change(site, client):
    def is_reported():
        assert site.new.catch_up(client, EARLIER) == "ALREADY_FINISHED ALREADY_FINISHED"
        return problems(site, f"{client}-")

    site.new.catch_up(client, EARLIER)
    assert not is_reported()
    site.app.query("INSERT INTO sale VALUES (%s, %s, 5)", client, EARLIER)
    found = eventually(is_reported, 300, "a call compares again")
    assert found == [("late_change", f"settlement/{client}-pay/{EARLIER}")]


@pytest.mark.parametrize("client", ["django", "spring"])
def test_stored_files__are_deleted_unless_a_row_has_them_again(site, client):
    archive = site.archives[client]
    site.rolling.new.ctl("outbox", "install", "--app-database", archive.app.url)
    archive.call(release.ROOT, "1=", "4=used again")
    table = "archive_document" if client == "django" else "document"
    archive.app.query(f"INSERT INTO {table} (id, file) VALUES (3, 'restored')")
    assert len(archive.app.keys()) == 3
    archive.app.make_due()
    archive.app.forwarder(site.rolling.new)
    archive.start(release.ROOT, "work")
    is_no_purge = "CONCAT_WS('', payload) NOT LIKE '%leasehold.purge%'"
    eventually(lambda: not archive.app.keys(is_no_purge), 300, "the outbox has only purges", every=0.2)
    assert archive.files() == ["kept", "restored", "used again"]
