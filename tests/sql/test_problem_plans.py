# ctest: LABEL sql TIMEOUT 120
"""Looking for the problems of runs must not read the items, of which there can be millions."""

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
