"""The periods and the outbox that release 0.4.0 stored, and its job programs, through the documented upgrade."""

import sys

import pytest

import release
from job_programs import CRASHED
from job_site import CLIENTS, HALF, SERVERS, assert_paid_once, problems, upgraded_site
from waiting import eventually

sys.path.insert(0, f"{release.ROOT}/clients/python/src")
import leasehold

pytestmark = pytest.mark.early

each_client = pytest.mark.parametrize("client", CLIENTS)


@pytest.fixture(scope="module", params=SERVERS)
def site(request, postgres, kafka, build):
    with upgraded_site(release.V0_4_0, request, postgres, kafka, build) as site:
        yield site


@each_client
def test_stored_periods__are_recognized_and_continued(site, client):
    assert site.new.call(client, "2025-05") == "ALREADY_FINISHED"
    assert site.new.payouts(client, "2025-05") == site.stored["payout", client, "2025-05"]
    assert site.new.call(client, "2025-06") == "FINISHED"
    assert site.new.payouts(client, "2025-06")[:HALF] == site.stored["payout", client, "2025-06"], "it started over"
    for period in ("2025-05", "2025-06"):
        assert_paid_once(site, client, period)
    assert problems(site, f"{client}/") == []


@each_client
def test_released_client__shares_periods_with_the_current_one(site, client):
    assert site.new.call(client, "2025-07", HALF) == CRASHED
    half = site.new.payouts(client, "2025-07")
    assert site.old.call(client, "2025-07") == "FINISHED"
    assert site.new.payouts(client, "2025-07")[:HALF] == half, "it started over"
    assert (site.new.call(client, "2025-08"), site.old.call(client, "2025-08")) == ("FINISHED", "ALREADY_FINISHED")
    for period in ("2025-07", "2025-08"):
        assert_paid_once(site, client, period)


@each_client
def test_period_of_the_released_client__starts_over_after_an_edit(site, client):
    assert site.old.call(client, "2025-09", HALF) == CRASHED
    eventually(lambda: site.rolling.lease(f"{client}/2025-09") == ("free",), 60, "the lease has expired")

    def edit():
        try:
            site.app.query(f"UPDATE {client}_contract SET rate = 60")
        except Exception as error:
            raise AssertionError("the pin has not expired") from error
        return True

    eventually(edit, 60, "the rows thaw", every=0.2)
    assert site.new.call(client, "2025-09") == "FINISHED"
    assert_paid_once(site, client, "2025-09", 60)


def test_stored_outbox__runs_each_row_once_with_either_forwarder(site):
    app, place, done = site.app, site.rolling.new, []
    session = app.session()
    assert [session.withdraw("files", key) for key in ("sent 계약서", "withdrawn")] == ["too_late", "withdrawn"]
    session.commit()
    with leasehold.Client(place.kafka.brokers, topic_prefix=place.prefix) as client:
        client.batch_worker("files", lambda batch: done.extend((item.name, item.payload) for item in batch.items))
        forwarder = app.forwarder(place)
        eventually(lambda: app.keys() == ["delayed"], 120, "the rows that were sent or due have finished")
        assert forwarder.stop()
        app.make_due()
        app.forwarder(site.rolling.old)
        eventually(lambda: not app.keys(), 120, "the released forwarder has sent the last row")
    assert sorted(done) == [("delayed", {"size": 3}), ("due", {"size": 2}), ("sent 계약서", {"size": 1})]
