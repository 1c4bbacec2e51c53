-- $1 kind. Whether a recovery has paused it, and whether anything has.
SELECT (k.is_paused AND k.pause_cause IS NOT DISTINCT FROM 'restore')::int, k.is_paused::int FROM lease.kinds k WHERE k.kind = $1::text
