"""The periods and the outbox that release 0.4.0 stored through the documented upgrade."""

import sys

import pytest

import release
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


def test_stored_outbox__runs_each_row_once(site):
    app, place, done = site.app, site.rolling.new, []
    session = app.session()
    assert [session.withdraw("files", key) for key in ("sent 계약서", "withdrawn")] == ["too_late", "withdrawn"]
    session.commit()
    with leasehold.Client(place.kafka.brokers, topic_prefix=place.prefix) as client:
        client.batch_worker("files", lambda batch: done.extend((item.name, item.payload) for item in batch.items))
        app.forwarder(place)
        eventually(lambda: app.keys() == ["delayed"], 120, "the rows that were sent or due have finished")
        app.make_due()
        eventually(lambda: not app.keys(), 120, "the delayed row has finished")
    assert sorted(done) == [("delayed", {"size": 3}), ("due", {"size": 2}), ("sent 계약서", {"size": 1})]
