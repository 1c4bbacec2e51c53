"""Frequent queries do not read the whole backlog."""

import pathlib
import re

import pytest

from fileserver import GATE
from read_counts import rows_read
from rules import ROOT, claim, command, request

BACKLOG = """
  INSERT INTO lease.lease (kind, lease, state, ready_at)
  SELECT 'delivery', 'ready-' || i, 'ready', now() FROM generate_series(1, 3000) i;
  INSERT INTO lease.lease (kind, lease, state, holder, claim_id, fence, lease_until, check_at)
  SELECT 'settlement', 'held-' || i, 'held', 'h', gen_random_uuid(), nextval('lease.fence'), '2100-01-01', '2100-01-01'
    FROM generate_series(1, 3000) i"""


def report(lane, name, *values):
    """Runs a query of leasectl and the console."""
    text = pathlib.Path(ROOT, f"coordinator/report/queries/{name}.sql").read_text(encoding="utf-8")
    return lane.query(re.sub(r"\$(\d)", r"%(\1)s", text), {str(no): value for no, value in enumerate(values, 1)})


def test_stalls__do_not_read_the_held_leases_of_other_kinds(lane):
    lane.query(BACKLOG + "; ANALYZE lease.lease")
    stalls = "SELECT subject FROM lease.stalls WHERE problem = 'no_worker'"
    assert lane.query(stalls) == [("delivery",)]
    assert rows_read(lane, lambda: lane.query(stalls)) < 100


@pytest.mark.parametrize("ended", [0, 3000])
def test_cleanup_claim__does_not_read_a_backlog_that_the_statistics_miss(new_lane, ended):
    lane = new_lane()
    lane.query(
        "INSERT INTO lease.lease (kind, lease, state, fence, ended_at)"
        " SELECT 'cleanup', 'old-' || i, 'finished', nextval('lease.fence'), now() FROM generate_series(1, %s) i",
        (ended,),
    )
    lane.query("ANALYZE lease.lease")
    lane.claim_one("first")
    lane.query(BACKLOG)
    lane.apply(request("a"))
    assert rows_read(lane, lambda: lane.apply(claim("w2", 1))) < 100
    assert lane.lease("cleanup", "a")["holder"] == "w2"


def test_batch_claim__does_not_read_all_expired_items(lane):
    lane.query("UPDATE lease.kind SET bundle_max = 10 WHERE kind = 'delivery'")
    lane.query(
        "INSERT INTO lease.lease (kind, lease, state, holder, claim_id, fence, attempt, ready_at)"
        " SELECT 'delivery', 'expired-' || i, 'ready', 'gone', gen_random_uuid(), nextval('lease.fence'), 1,"
        " '2000-01-01' FROM generate_series(1, 5000) i; ANALYZE lease.lease"
    )
    lane.apply(request("a", kind="delivery"))
    assert rows_read(lane, lambda: lane.apply(claim("w", 8, kind="delivery", bundles=True))) < 500
    assert lane.value("SELECT count(*) FROM lease.leases WHERE holder = 'w'") == 2


@pytest.mark.default
@pytest.mark.parametrize("earlier_state", ["finished", "dead"])
def test_dead_items__that_the_statistics_miss_are_not_compared_with_each_other(new_lane, earlier_state):
    lane = new_lane()
    add = "INSERT INTO lease.lease (kind, lease, state, ended_at) SELECT %s, i, %s, now() FROM generate_series(1, %s) i"
    lane.query(add, ("cleanup", earlier_state, 3))
    lane.query("ANALYZE lease.lease")
    lane.query(add, ("delivery", "dead", 3000))
    query = pathlib.Path(ROOT, "coordinator/report/queries/problems/dead.sql").read_text(encoding="utf-8")
    causes = {kind: cause for kind, _, cause, *_ in lane.query(query)}
    assert causes["delivery"].startswith("1000 or more items died")
    kinds = lane.value("SELECT count(*) FROM lease.kinds")
    assert rows_read(lane, lambda: lane.query(query)) <= kinds * 3003


def test_listing_by_prefix__reads_only_the_first_bundled_items(lane):
    lane.query("UPDATE lease.kind SET bundle_max = 1000 WHERE kind = 'delivery'")
    names = [f"logs/{n:04}" for n in range(5000)]
    lane.apply(command("delivery", "request", "all", names=names, payloads=[None] * len(names)))
    lane.apply(claim("w", 1, kind="delivery", bundles=True))
    lane.query("ANALYZE lease.lease, lease.bundled_item")

    def listed(state=None, after=None):
        return [row[2] for row in report(lane, "leases", None, state, None, None, None, "logs/", after, 3)]

    assert rows_read(lane, listed, "lease.bundled_item") < 100
    assert rows_read(lane, lambda: listed("finished"), "lease.bundled_item") < 100
    assert listed() == listed("held") == names[:3]
    assert listed("ready") == listed(after="delivery/logs/0999") == names[1000:1003]


def test_counts__are_exact_up_to_a_limit_and_estimated_above(lane):
    lane.query(BACKLOG)
    lane.query(
        "INSERT INTO lease.lease (kind, lease, state, ended_at)"
        " SELECT 'cleanup', i, 'finished', now() FROM generate_series(1, 130000) i"
    )
    counts = {row[0]: row for row in report(lane, "kinds", 10)}
    assert (counts["delivery"][5], counts["settlement"][1], counts["delivery"][12]) == (3000, 3000, None)
    assert counts["cleanup"][12] == "finished" and 117000 < counts["cleanup"][9] < 143000


@pytest.mark.parametrize("table", ["lease_gate.resource", "lease_gate.effect"])
def test_gate_expiry__reads_only_what_it_deletes(lane, table):
    lane.query(GATE.read_text(encoding="utf-8"))
    lane.query(
        "SELECT lease_gate.admit(md5(i::text), i, gen_random_uuid(), 'x') FROM generate_series(1, 3000) i;"
        "ANALYZE lease_gate.resource, lease_gate.effect"
    )
    expire = "SELECT * FROM lease_gate.expire(11, '{}', 'infinity')"
    assert rows_read(lane, lambda: lane.query(expire), table) < 100
    assert lane.value(f"SELECT count(*) FROM {table}") == 2990
