-- The triggers of type $1, of any definition.
SELECT trigger_schema, trigger_name FROM information_schema.triggers
 WHERE trigger_name REGEXP CONCAT('^lease_guard_', $1, '_[0-9a-f]{8}_[0-9]+_(insert|update|delete)$')
 ORDER BY 1, 2
