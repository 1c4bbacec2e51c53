"""A cancel that comes between the grant and the pin finds nothing to revoke. The holder must learn of it before it
writes, even if it covers no rows and so has nothing else to tell the coordinator."""

import contextlib
from concurrent.futures import ThreadPoolExecutor

import pytest

from leasectl import YES
from services import wait_for_state
from settlers import CLIENTS, PAYOUT, Settler

PINS_OF_RUN = "SELECT pg_advisory_lock(1279611222, hashtext(%s))"


@pytest.fixture(scope="module")
def settler(place, postgres):
    settler = Settler(place, database := postgres.create_database())
    settler.classpath()  # Its first use compiles the client, which must not count against the wait for a grant.
    database.query(PAYOUT)
    settler.ctl("guard", "fence", "payout").check(YES)
    yield settler
    database.drop()


@pytest.mark.parametrize("client", CLIENTS)
def test_run_without_rows__writes_nothing_after_a_cancel_before_its_pin(place, settler, client):
    with ThreadPoolExecutor() as pool:
        with contextlib.closing(settler.database.connect()) as blocker:
            blocker.cursor().execute(PINS_OF_RUN, [f"settlement/{client}"])
            status = pool.submit(settler.settle, client, client, 1)
            wait_for_state(place, client, "held")
            settler.ctl("cancel", f"settlement/{client}", "--actor", "ann", "--reason", "too early").check(YES)
        assert status.result() != YES and settler.paid(client) == []
