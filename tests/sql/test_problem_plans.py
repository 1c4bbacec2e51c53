"""Looking for problems and periods must not read the items, of which there can be millions, or unrelated rows."""

import json

import rules

ITEMS = """
INSERT INTO lease.lease (kind, lease, state, ended_at)
SELECT 'cleanup', n, 'finished', now() FROM generate_series(1, 20000) n;
ANALYZE lease.lease
"""
READ = "SELECT seq_tup_read + idx_tup_fetch FROM pg_stat_xact_all_tables WHERE relid = 'lease.lease'::regclass"


def test_jobs_and_their_problems__are_found_without_reading_the_items(lane):
    lane.query(ITEMS)
    before = lane.value(READ)
    assert lane.query("TABLE lease.run_problems") == lane.query("TABLE lease.jobs") == []
    assert lane.value(READ) - before < 100


def test_owed_periods__are_not_each_compared_with_every_other_job(lane):
    for number in range(100):
        grant = lane.grant_of(rules.start(f"job-{number}/2026-06", job=f"job-{number}"))
        lane.decide(grant.says("fail", why="a test", retry=True))
    calendar = {"every": "day", "first": "2020-01-01", "next": "2020-01-01", "zone": "UTC", "late_ms": 0}
    lane.decide(rules.command("settlement", "report", "daily/2020-01-01", holder="a", payload=json.dumps(calendar)))
    lane.query("SET track_functions = 'all'")
    query = "SELECT * FROM lease.periods WHERE kind = 'settlement' AND job = 'daily'"
    (plan,) = lane.value(f"EXPLAIN (ANALYZE, FORMAT JSON) {query}")
    assert plan["Plan"]["Actual Rows"] > 2000
    assert lane.query("SELECT calls FROM pg_stat_xact_user_functions WHERE funcname = 'transfers_left'") == []
    assert rows_passed_over(plan["Plan"]) < 10 * plan["Plan"]["Actual Rows"]


def rows_passed_over(node):
    own = sum(count for name, count in node.items() if name.startswith("Rows Removed")) * node["Actual Loops"]
    return own + sum(map(rows_passed_over, node.get("Plans", ())))
