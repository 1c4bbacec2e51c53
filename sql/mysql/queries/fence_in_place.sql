-- Whether table $2 of database $1 is listed with column $3, and has the three fence triggers $4 and no others.
SELECT COUNT(*) = 3 AND MIN(LEFT(trigger_name, CHAR_LENGTH(trigger_name) - 6) = $4)
       AND EXISTS (SELECT 1 FROM lease_guard.fenced_table
                    WHERE table_schema = $1 AND table_name = $2 AND column_name = $3)
  FROM information_schema.triggers
 WHERE event_object_schema = $1 AND event_object_table = $2
   AND trigger_name REGEXP '^lease_guard_[0-9a-f]{8}_fence_(upsert|insert|update)$'
