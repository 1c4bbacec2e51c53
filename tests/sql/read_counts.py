"""Counts the rows that a query reads."""

READ = """SELECT pg_stat_get_xact_tuples_returned(indrelid) + sum(pg_stat_get_xact_tuples_returned(indexrelid))
            FROM pg_index WHERE indrelid = %s::regclass GROUP BY indrelid"""


def rows_read(lane, call, table="lease.lease"):
    before = lane.value(READ, (table,))
    call()
    return lane.value(READ, (table,)) - before
