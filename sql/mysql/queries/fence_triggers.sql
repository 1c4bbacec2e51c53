-- The fence triggers on table $2 of database $1, except those whose name is $3 and an event.
SELECT trigger_schema, trigger_name FROM information_schema.triggers
 WHERE event_object_schema = $1 AND event_object_table = $2
   AND trigger_name REGEXP '^lease_guard_[0-9a-f]{8}_fence_(insert|update)$'
   AND trigger_name NOT IN (CONCAT($3, 'insert'), CONCAT($3, 'update'))
 ORDER BY 1, 2
