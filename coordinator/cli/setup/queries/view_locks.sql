-- Returns the statements that lock each existing view which the scripts in $1 replace, or null if there is none.
-- Each statement names the present owner, and so changes nothing. LOCK TABLE would lock the view's tables too, and
-- applications use some of those.
SELECT string_agg(format('ALTER VIEW lease.%I OWNER TO %I', c.relname, pg_catalog.pg_get_userbyid(c.relowner)), '; '
                  ORDER BY c.oid DESC)   -- A reader locks a view before the older views that it is built on.
  FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
 WHERE n.nspname = 'lease' AND c.relkind = 'v'
   AND c.relname IN (SELECT found[1] FROM regexp_matches($1, 'CREATE OR REPLACE VIEW lease\.(\w+)', 'g') found)
