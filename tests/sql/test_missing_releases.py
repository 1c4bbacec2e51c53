"""A sealed job is listed if its application has [transfers], and no release has ever been called."""

import json

import pytest

from read_counts import rows_read
from rules import command, start

pytestmark = pytest.mark.default

DATABASE, PLACE = "shop #1a2b3c4d", "shop.public at 127.0.0.1:5432 #1a2b3c4d"
LISTED = "SELECT lease FROM lease.run_problems WHERE problem = 'owed' AND lease = job ORDER BY 1"


@pytest.fixture(autouse=True)
def section(lane):
    """Stores what `leasectl apply` has stored a year ago. The kind's mode does not matter here."""
    entries = json.dumps(["transfers application settlement"])
    lane.query("INSERT INTO lease.setup VALUES ('shop', %s, %s)", (DATABASE, entries))
    added = "INSERT INTO lease.kind_setup VALUES ('settlement', 'shop', %s, '{}', '{}', now() - interval '1 year')"
    lane.query(added, (DATABASE,))


def finish(lane, name, days_ago=8, place=PLACE, seal="5" * 64):
    grant = lane.grant_of(start(name, job=name.split("/")[0], afresh=True, payload=json.dumps({"place": place})))
    lane.decide(grant.says("finish", payload=json.dumps({"version": 1, "seal": seal})))
    aging = "UPDATE lease.period_history SET changed_at = now() - %s * interval '1 day' WHERE lease = %s"
    lane.query(aging, (days_ago, name))


def report_calendar(lane, job, first, **more):
    calendar = {"every": "month", "first": first, "next": first, "zone": "UTC"} | more
    lane.decide(command("settlement", "report", f"{job}/{first}", holder="h1", payload=json.dumps(calendar)))


def test_sealed_job__is_listed_after_a_week_until_its_release_is_called(lane):
    finish(lane, "pay/2026-06")
    finish(lane, "young/2026-06", days_ago=6)
    finish(lane, "unsealed/2026-06", seal=None)
    finish(lane, "other-server/2026-06", place=PLACE.replace("#1", "#2"))
    finish(lane, "before-the-section/2024-06", days_ago=400)
    assert lane.query(LISTED) == [("pay",)]
    assert ("lease_run_problem", "settlement/pay", "owed", 1) in lane.query("TABLE lease.watched_state")
    report_calendar(lane, "send", "2999-01", after="pay")
    assert lane.query(LISTED) == []


def test_third_month__is_listed_at_once_until_the_job_is_retired(lane):
    report_calendar(lane, "pay", "2026-05")
    for month in ("05", "06", "07"):
        assert lane.query(LISTED) == []
        finish(lane, f"pay/2026-{month}", days_ago=0)
    assert lane.query(LISTED) == [("pay",)]
    lane.decide(command("settlement", "retire", "pay", holder="ann", why="replaced"))
    assert lane.query(LISTED) == []


def test_job_with_a_batch_file__is_not_listed_if_the_section_serves_another_job(lane):
    finish(lane, "by-file/2026-06")
    report_calendar(lane, "send", "2999-01", after="pay")
    assert lane.query(LISTED) == []
    finish(lane, "pay/2026-06")
    assert lane.query(LISTED) == []


def test_history__is_not_read(lane):
    for job, seal in (("pay", "5" * 64), ("unsealed", None)):
        finish(lane, f"{job}/2026-06", seal=seal)
    lane.query(
        """INSERT INTO lease.period_history (kind, lease, job, state, changed_at, attempts, result, place)
           SELECT kind, lease || n, job, state, changed_at - n * interval '1 hour', 1, result, place
             FROM lease.period_history, generate_series(1, 1000) n"""
    )
    assert 0 < rows_read(lane, lambda: lane.query("SELECT lease.jobs_without_release()"), "lease.period_history") < 50
