SET LOCAL ROLE lease_owner;

-- What an intact guard in the coordinator's database leaves open.

CREATE OR REPLACE VIEW lease.guard_advice (type, table_name, code, finding, remedy) AS
  SELECT g.type, g.relation::text, 'no_coordinator',
         'nothing is protected: no coordinator has used this database in the last hour',
         'start a coordinator on this database; leases in another database do not guard its tables'
    FROM lease.guarded g
   WHERE NOT EXISTS (SELECT FROM lease.heartbeat h WHERE h.at > statement_timestamp() - interval '1 hour')
  UNION ALL
  SELECT * FROM lease.link_advice
  UNION ALL
  SELECT g.type, g.relation::text, 'version_not_declared',
         format('parked edits do not raise the column %I, so an application can overwrite them', a.attname),
         format('SELECT lease.set_version_column(%L, %L)', g.type, a.attname)
    FROM lease.guarded g JOIN pg_attribute a ON a.attrelid = g.relation
   WHERE g.takes_edits AND g.version_column IS NULL AND a.attname IN ('version', 'lock_version', 'row_version')
     AND (a.attname <> ALL (g.columns || g.key_columns)
          OR EXISTS (SELECT FROM lease.guard_member m WHERE m.type = g.type AND m.no = 0 AND m.columns IS NULL))
  UNION ALL
  SELECT g.type, g.relation::text, 'edits_outdated',
         'its columns have changed since parked edits were allowed, so those can bounce',
         format('SELECT lease.repair_guard(%L)', g.type)
    FROM lease.guarded g JOIN lease.guard_member m ON m.type = g.type AND m.no = 0 AND m.columns IS NULL
   WHERE g.takes_edits AND g.columns <> lease.settable_columns(g)
  UNION ALL
  SELECT g.type, g.relation::text, 'trigger_may_fail',
         format('the trigger %I appears to write to a table, but %s fire it without privileges or a search_path',
                t.tgname,
                CASE WHEN g.has_side_rows THEN 'parked edits' ELSE 'starts' END),
         CASE WHEN g.has_side_rows
              THEN format('ALTER FUNCTION %s SECURITY DEFINER SET search_path = %I, pg_temp', p.oid::regprocedure,
                          g.schema_name)
              ELSE format('SELECT lease.convert_guard(%L)', g.type) END
    FROM lease.guarded g JOIN pg_trigger t ON t.tgrelid = g.relation JOIN pg_proc p ON p.oid = t.tgfoid
   WHERE CASE WHEN g.has_side_rows THEN g.takes_edits ELSE t.tgattr::text = '' END
     AND t.tgtype & 16 <> 0 AND t.tgenabled <> 'D' AND NOT p.prosecdef   -- 16: on UPDATE
     AND p.prosrc ~* '\m(insert\s+into|delete\s+from|update\s+\S+\s+set)\M';

RESET ROLE;
