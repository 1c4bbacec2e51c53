-- The statements that take from the login $1 its own grants of the privilege $2 on the objects $4 of the type $3. An owner keeps all.
SELECT format('REVOKE %s ON %s %s FROM %I', $2::text, $3::text, o.name, r.rolname)
  FROM pg_roles r, unnest(string_to_array($4, ', ')) o (name)
 WHERE r.rolname = $1 AND EXISTS (
   SELECT FROM (SELECT n.nspacl, n.nspowner FROM pg_namespace n WHERE $3 = 'SCHEMA' AND n.nspname = o.name
                UNION ALL
                SELECT f.proacl, f.proowner FROM pg_proc f JOIN pg_namespace n ON n.oid = f.pronamespace
                 WHERE $3 = 'FUNCTION' AND n.nspname = split_part(o.name, '.', 1) AND f.proname = split_part(split_part(o.name, '.', 2), '(', 1)
                UNION ALL
                SELECT c.relacl, c.relowner FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
                 WHERE $3 IN ('TABLE', 'SEQUENCE') AND c.relname = split_part(o.name, '.', -1)
                   AND CASE WHEN o.name LIKE '%.%' THEN n.nspname = split_part(o.name, '.', 1) ELSE pg_table_is_visible(c.oid) END) x (acl, owner),
               aclexplode(x.acl) a
    WHERE a.grantee = r.oid AND x.owner <> r.oid AND a.privilege_type = $2)
