-- The periods that have the open doubt may_be_paid, as the keys of a JSON object.
SELECT coalesce(json_object_agg(kind || '/' || lease, true), '{}') FROM lease.run_problems WHERE code = 'may_be_paid'
