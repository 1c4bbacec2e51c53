-- The forwarder's copy of what operators have decided.
SELECT kind, name, decision, decided_at, COALESCE(retried_after, 0) FROM lease_outbox.decision ORDER BY kind, name
