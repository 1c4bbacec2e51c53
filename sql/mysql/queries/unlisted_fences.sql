-- Findings about fence triggers that came into this database with a copy, and so look for the original's pins.
SELECT NULL, CONCAT(DATABASE(), '.', t.event_object_table), 'fence_not_listed', 'false',
       'its triggers were copied from another database, and do not know the runs of this one',
       'run ''leasectl guard fence'' with this table'
  FROM information_schema.triggers t
 WHERE t.event_object_schema = DATABASE() AND t.trigger_name REGEXP '^lease_guard_[0-9a-f]{8}_fence_insert$'
   AND HEX(t.trigger_name) NOT IN (SELECT HEX(CONCAT(triggers, 'insert')) FROM lease_guard.fenced_table
                                    WHERE table_schema = DATABASE())
 ORDER BY 2
