-- Are coordinators at work in this database, and where (" (10.0.0.3, 10.0.0.4)"; empty if this login may not see it)? Of all of them one publishes and one asks for
-- what /metrics shows: each holds a lock as long as its session lives (lease.relay_take, coordinator/monitor/survey.c), and locks are for everybody to see. Who only waits
-- for its schema holds none.
SELECT EXISTS (SELECT FROM pg_catalog.pg_locks l JOIN pg_catalog.pg_database d ON d.oid = l.database
                WHERE d.datname = current_database() AND l.locktype = 'advisory' AND l.granted AND l.classid = 1279611205 AND l.objid IN (3, 8) AND l.objsubid = 2),
       (SELECT coalesce(' (' || string_agg(DISTINCT coalesce(host(a.client_addr), 'local'), ', ') || ')', '')
          FROM pg_catalog.pg_stat_activity a WHERE a.datname = current_database() AND a.application_name LIKE 'lease-coordinator%'),
       -- Has one ever worked here? It may reconnect at any moment.
       EXISTS (SELECT FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
                WHERE n.nspname = 'lease' AND c.relname = 'relay' AND pg_catalog.pg_relation_size(c.oid) > 0)
