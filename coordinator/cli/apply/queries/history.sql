-- The entries of the application $1 in the database $2. On a new server, they are those of the database with the same name.
-- One that another file has in that database too must not be taken away.
WITH own AS (
  SELECT * FROM lease.setups s WHERE s.application = $1::text AND split_part(s.database, ' #', 1) = split_part($2::text, ' #', 1)
   ORDER BY s.database = $2::text DESC FETCH FIRST ROW WITH TIES)
SELECT jsonb_build_object('entries', coalesce(jsonb_agg(DISTINCT e.entry), '[]'))
  FROM own s, jsonb_array_elements_text(s.entries) e (entry)
 WHERE NOT EXISTS (SELECT FROM lease.setups o WHERE o.database = s.database AND o.application <> s.application AND o.entries ? e.entry)
