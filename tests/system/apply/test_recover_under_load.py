"""leasectl recover waits for the commands that it finds in the topics, and not for those that keep arriving."""

import concurrent.futures
import threading
import time
import uuid

import pytest

from events import structured
from leasectl import YES, Leasectl

CLOCK_BEHIND_MS = 5000


def renew_until(events, is_done):
    """The producer's clock is slow, so each of its commands seems to have waited for long."""
    while not is_done.wait(0.001):
        grant = {"holder": "other", "fence": 1, "claim_id": str(uuid.uuid4()), "token": "0" * 32}
        value, headers = structured("settlement", "renew", "other", grant, str(uuid.uuid4()))
        events.send_raw("lease.renewals", "other", value, headers, time_ms=int(time.time() * 1000) - CLOCK_BEHIND_MS)
        events.producer.poll(0)
    events.flush()


@pytest.mark.parametrize("application", ["postgresql"], indirect=True)
def test_recover__ends_while_another_application_keeps_sending(place, application):
    application.set_up(place)
    is_done = threading.Event()
    with concurrent.futures.ThreadPoolExecutor() as threads:
        sending = threads.submit(renew_until, place.events(), is_done)
        try:
            done = Leasectl.of(place, app_database=application.admin.url)("recover", application.file, "--plan")
        finally:
            is_done.set()
        sending.result()
    assert "the two databases agree" in done.check(YES).err
