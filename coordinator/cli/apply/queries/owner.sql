-- The first statements of an administrator's script: they name the owner of the table $1, or of what is
-- installed already, and give that role what it lacks for the rest.
SELECT s.statement
  FROM (SELECT pg_get_userbyid(coalesce((SELECT n.nspowner FROM pg_namespace n WHERE n.nspname = 'lease_gate'),
                                        (SELECT c.relowner FROM pg_class c WHERE c.oid = to_regclass($1)),
                                        (SELECT c.relowner FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
                                          WHERE c.relkind = 'r' AND n.nspname = current_schema()
                                          GROUP BY 1 ORDER BY count(*) DESC LIMIT 1),
                                        d.datdba))
          FROM pg_database d WHERE d.datname = current_database()) o (name),
       LATERAL (VALUES
         (format('GRANT CREATE ON DATABASE %I TO %I', current_database(), o.name),
          NOT has_database_privilege(o.name, current_database(), 'CREATE')),
         (format('GRANT USAGE, CREATE ON SCHEMA %I TO %I', coalesce(current_schema(), 'public'), o.name),
          NOT has_schema_privilege(o.name, coalesce(current_schema(), 'public'), 'CREATE')),
         (format('SELECT set_config(''leasehold.owner'', %L, true)', o.name), true),
         (format('SELECT set_config(''search_path'', %L, true)',
                 (SELECT string_agg(quote_ident(x), ', ') FROM unnest(current_schemas(false)) x)), current_schema() IS NOT NULL)
       ) s (statement, is_needed)
 WHERE s.is_needed
