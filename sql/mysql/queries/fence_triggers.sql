-- If $4, the fence triggers on table $2 of database $1, except those whose name is $3 and an event. Otherwise those with
-- such a name on other tables, with which they have stayed through a rename.
SELECT trigger_schema, trigger_name FROM information_schema.triggers
 WHERE event_object_schema = $1 AND trigger_name REGEXP '^lease_guard_[0-9a-f]{8}_fence_(upsert|insert|update)$'
   AND (HEX(event_object_table) = HEX($2)) = $4 AND (LEFT(trigger_name, CHAR_LENGTH(trigger_name) - 6) = $3) <> $4
 ORDER BY 1, 2
