"""Fixtures: a place with cases for an operator and two consoles, each with its own token."""

import pytest

import harness
from console import HOSTILE, NAMES, TOKEN, Console
from fixtures import folder_of
from leasectl import small_topics
from stage import Stage

CASES = 16
OLD = """
CREATE TABLE public.old_cleanup (id text PRIMARY KEY, status text NOT NULL, path text, updated_at timestamptz, claim_owner text,
                                 claim_token text, lease_until timestamptz, claim_fence bigint NOT NULL DEFAULT 0);
INSERT INTO public.old_cleanup (id, status, path, updated_at, claim_owner, claim_fence)
SELECT 'f' || n, 'IN_PROGRESS', '/a/f' || n, '2026-09-02T10:00:00Z', 'host-' || n, 1 FROM generate_series(1, %s) n
"""


def tell_a_story(stage):
    """A run that is taken, refuses another, lapses and is taken over; one that waits in line; a failed job; a worker; a dead letter; a name that wants to be markup."""
    start = {"holder": "run-a", "ttl_ms": 1500, "resources": ["album/7"]}
    stage.ask("settlement", "start", "2026-06", start)
    stage.ask("settlement", "start", "2026-06", dict(start, holder="run-b"))
    stage.event("lapsed", "settlement", "2026-06")
    stage.ask("settlement", "start", "2026-06", dict(start, holder="run-b", ttl_ms=3600000))
    stage.ask("settlement", "start", "2026-07", {"holder": "run-c", "resources": ["album/7"], "wait_ms": 3600000})
    stage.ask("file-write", "start", "야간-정산", {"holder": "cron", "expect_every_ms": 1})
    grant = stage.grants.wait_for(lambda record: record.value["holder"] == "cron").value
    stage.ask("file-write", "fail", "야간-정산", stage.as_holder(grant, reason="the bank answered <503>", retry=False))
    stage.ask("delivery", "claim", "idle-courier", {"credit_total": 1, "refresh": 1})
    stage.events.send_raw("cleanup.events", b"k", b"no event")
    stage.place.database.query("INSERT INTO lease.lease (kind, lease, state, holder, fence, ended_at) VALUES ('cleanup', %s, 'dead', %s, NULL, now())", (HOSTILE, HOSTILE))
    stage.place.wait_idle()


@pytest.fixture(scope="module")
def stage(request, postgres, kafka, build):
    place = harness.Place(postgres, kafka, build, folder_of(request, build))
    place.copy_schema()
    small_topics(place)
    stage = Stage(place, lanes=1, console=f"127.0.0.1:{harness.free_port()}", console_token=TOKEN, console_names=",".join(NAMES))
    place.database.query(OLD, (CASES,))
    place.database.query("SELECT lease.import_claims('public.old_cleanup', 'ann', 'cut-over')")
    tell_a_story(stage)
    yield stage
    place.close()


@pytest.fixture(scope="module")
def console(stage):
    return Console(stage.coordinator)


@pytest.fixture(scope="module")
def other_console(stage):
    """The console of another coordinator, with another token."""
    return Console(stage.place.coordinator(lanes=1, console=f"127.0.0.1:{harness.free_port()}").start())
