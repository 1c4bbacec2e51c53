-- A function or trigger of the application's whose text names what the removal drops. The server does not track such a use.
-- $1 has the names in Leasehold's schemas, $2 the records that go, and $3 the value of --despite, each separated by commas.
SELECT min(own.name) FROM (
      SELECT p.oid, p.proname::text, concat_ws(' ', p.prosrc, p.proconfig) FROM pg_proc p JOIN pg_language l ON l.oid = p.prolang
       WHERE l.lanname NOT IN ('c', 'internal')
      UNION ALL
      SELECT t.tgfoid, t.tgname::text, pg_get_triggerdef(t.oid) FROM pg_trigger t WHERE NOT t.tgisinternal) own (function, name, body)
      JOIN pg_proc f ON f.oid = own.function JOIN pg_namespace n ON n.oid = f.pronamespace,
      (SELECT '[[:<:]](' || concat_ws('|', 'lease_(outbox|gate|guard|stamp)[[:>:]]', '(' || nullif(replace($2, ',', '|'), '') || ')[[:>:]]',
                'lease"? *[.] *"?(' || string_agg(name, '|') FILTER (WHERE schema = 'lease') || ')[[:>:]]',
                '(?<![.])(' || string_agg(name, '|') FILTER (WHERE schema <> 'lease' AND is_unique) || ')"?[(]') || ')'
         FROM (SELECT schema, name, /* A search_path may lead to a name that nothing else has. */
                      NOT EXISTS (SELECT FROM pg_proc WHERE proname = name::name AND pronamespace::regnamespace::text !~ '^lease(_guard|_gate|_outbox)?$'
                                  UNION ALL SELECT FROM pg_class WHERE relname = name::name)
                 FROM string_to_table($1, ',') whole, split_part(whole, '.', 1) schema, split_part(whole, '.', 2) name
                WHERE EXISTS (SELECT FROM pg_proc WHERE proname = name::name AND pronamespace = to_regnamespace(schema))
                   OR schema = 'lease' AND to_regnamespace('lease_stamp') IS NOT NULL) ours (schema, name, is_unique)) mention (pattern)
     WHERE n.nspname !~ '^(pg_.*|information_schema|lease_(stamp|guard|gate|outbox))$'
       AND (n.nspname <> 'lease' OR to_regnamespace('lease_stamp') IS NULL)
       AND own.body ~* mention.pattern AND own.name <> ALL (string_to_array($3, ','))
