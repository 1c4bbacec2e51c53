-- If this database has a publication FOR ALL TABLES, a row with the number of slots that may read it.
SELECT (SELECT count(*) FROM pg_catalog.pg_replication_slots s WHERE s.database = current_database() AND s.plugin = 'pgoutput')
  FROM pg_catalog.pg_publication WHERE puballtables LIMIT 1
