-- $1 kind. A row if it is paused. It says whether only a run of `leasectl outbox restored` has asked for that.
SELECT (pause_cause IS NOT DISTINCT FROM 'restore')::int FROM lease.kinds WHERE kind = $1::text AND is_paused
