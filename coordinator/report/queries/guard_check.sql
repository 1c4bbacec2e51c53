-- All findings, the most serious first.
SELECT f.type, f.table_name, f.code, f.stops_starts::text, f.finding, f.remedy
  FROM lease.guard_findings f ORDER BY f.stops_starts DESC, f.is_advice, f.type, f.table_name, f.finding
