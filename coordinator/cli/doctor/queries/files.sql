-- Is the schema what the files of this program say? $1: their texts, in the order in which they are applied. The last file that has a function
-- counts. Read from the catalogue, which everybody may; views and tables are compared by the history of migrations alone.
WITH piece AS (            -- bodies stand between two $$: every second piece
  SELECT f.no AS file, p.no, p.text, lag(p.text) OVER (PARTITION BY f.no ORDER BY p.no) AS head
    FROM unnest($1::text[]) WITH ORDINALITY AS f (text, no) CROSS JOIN LATERAL regexp_split_to_table(f.text, '\$\$') WITH ORDINALITY AS p (text, no)
), written AS (
  SELECT w.name, w.body, w.file = max(w.file) OVER (PARTITION BY w.name) AS is_last
    FROM (SELECT (regexp_match(p.head, 'FUNCTION lease\.(\w+)\s*\([^;]*\sAS\s*$'))[1] AS name, p.text AS body, p.file FROM piece p WHERE p.no % 2 = 0) w
   WHERE w.name IS NOT NULL   -- a migration may drop what an earlier one created
     AND w.name NOT IN (SELECT (regexp_matches(f, 'DROP FUNCTION lease\.(\w+) CASCADE', 'g'))[1] FROM unnest($1::text[]) f)
), there AS (
  SELECT p.proname::text AS name, p.prosrc AS body, p.oid FROM pg_catalog.pg_proc p JOIN pg_catalog.pg_namespace n ON n.oid = p.pronamespace WHERE n.nspname = 'lease'
), difference AS (
  SELECT string_agg(DISTINCT w.name, ', ' ORDER BY w.name) FILTER (WHERE NOT w.has_name) AS missing,
         string_agg(DISTINCT w.name, ', ' ORDER BY w.name) FILTER (WHERE w.has_name AND NOT w.has_body) AS changed, count(*) AS functions
    FROM (SELECT w.name, EXISTS (SELECT FROM there t WHERE t.name = w.name) AS has_name, EXISTS (SELECT FROM there t WHERE t.name = w.name AND t.body = w.body) AS has_body
            FROM written w WHERE w.is_last) w
), granted AS (            -- what the files give to lease_coordinator
  SELECT DISTINCT g[1] LIKE 'EXECUTE%' AS is_function, btrim(name, E' \n') AS name
    FROM unnest($1::text[]) AS f (text) CROSS JOIN LATERAL regexp_matches(f.text, 'GRANT (EXECUTE ON FUNCTION|SELECT ON) ([^;]*) TO lease_coordinator', 'g') AS g
   CROSS JOIN LATERAL regexp_split_to_table(g[2], ',') AS name
), refused AS (
  SELECT string_agg(g.name, ', ' ORDER BY g.name) AS names
    FROM granted g
   WHERE CASE WHEN g.is_function THEN EXISTS (SELECT FROM there t WHERE 'lease.' || t.name = g.name AND NOT has_function_privilege(t.oid, 'EXECUTE'))
              ELSE EXISTS (SELECT FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
                            WHERE n.nspname = 'lease' AND 'lease.' || c.relname = g.name AND NOT has_table_privilege(c.oid, 'SELECT')) END
)
SELECT 'functions', CASE WHEN d.missing IS NOT NULL THEN 'problem' WHEN d.changed IS NOT NULL THEN 'warning' ELSE 'ok' END,
       CASE WHEN d.missing IS NULL AND d.changed IS NULL THEN format('%s, matching this version', d.functions)
            ELSE concat_ws('; ', 'missing: ' || d.missing, 'different from this version: ' || d.changed) END,
       'run ''leasectl migrate''; restore a manually altered function with psql -1 -f FILE, from sql/functions/'
  FROM difference d
UNION ALL
SELECT 'rights', CASE WHEN r.names IS NULL THEN 'ok' ELSE 'problem' END,
       CASE WHEN r.names IS NULL THEN 'all privileges that a coordinator needs' ELSE format('%s may not use %s', current_user, r.names) END,
       format('GRANT lease_coordinator TO %I', current_user)
  FROM refused r
