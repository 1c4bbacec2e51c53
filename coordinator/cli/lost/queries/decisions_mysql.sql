-- As decisions.sql.
SELECT kind, name, decision, decided_at, COALESCE(retried_after, 0) FROM leasehold_decision ORDER BY kind, name
