SELECT slot_name AS subject, NULL AS since,
       'the slot is inactive: it retains dead rows and write-ahead log until the disk is full' AS cause, NULL AS command,
       lease.choice('to inspect it', format('SELECT * FROM pg_replication_slots WHERE slot_name = %L', slot_name))
       || lease.choice('if its reader is gone for good', format('SELECT pg_drop_replication_slot(%L)', slot_name),
                       'the changes that its reader has not received') AS choices
  FROM pg_catalog.pg_replication_slots WHERE NOT active AND NOT temporary ORDER BY slot_name
