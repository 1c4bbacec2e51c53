-- A row if the login $1 has the privileges $2 on the objects $4 of the type $3. It reads the catalog, because naming an
-- object would need USAGE on its schema.
SELECT FROM unnest(string_to_array($2, ', ')) p (privilege), unnest(string_to_array($4, ', ')) o (name)
HAVING bool_and(coalesce(CASE $3
  WHEN 'SCHEMA' THEN (SELECT has_schema_privilege($1, n.oid, p.privilege) FROM pg_namespace n WHERE n.nspname = o.name)
  WHEN 'FUNCTION' THEN (SELECT bool_and(has_function_privilege($1, f.oid, p.privilege))
                          FROM pg_proc f JOIN pg_namespace n ON n.oid = f.pronamespace
                         WHERE n.nspname = split_part(o.name, '.', 1) AND f.proname = split_part(split_part(o.name, '.', 2), '(', 1))
  ELSE (SELECT has_table_privilege($1, c.oid, p.privilege) FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
         WHERE c.relname = split_part(o.name, '.', -1)
           AND CASE WHEN o.name LIKE '%.%' THEN n.nspname = split_part(o.name, '.', 1) ELSE pg_table_is_visible(c.oid) END)
  END, false))
