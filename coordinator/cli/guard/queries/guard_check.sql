-- All findings, the most serious first. It follows a WITH whose `output` has the tables that jobs fill, as ',a,b,'.
SELECT f.type, f.table_name, f.code, f.stops_starts::text, f.finding, f.remedy
  FROM lease.guard_findings f, output o
 WHERE f.code <> 'related_not_guarded'
    OR strpos(o.tables, ',' || lower(translate(regexp_replace(f.table_name, '^.*[.]', ''), '"', '')) || ',') = 0
 ORDER BY f.stops_starts DESC, f.is_advice, f.type, f.table_name, f.finding
