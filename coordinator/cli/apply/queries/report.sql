-- $1 a problem, $2 an application, $3 its database, $4 the cause, or '' if the problem has ended.
WITH ended AS (
  DELETE FROM lease.application_fault f WHERE (f.problem, f.subject, f.database) = ($1::text, $2::text, $3::text) AND $4::text = '')
INSERT INTO lease.application_fault
SELECT $1::text, $2::text, $3::text, format('in the database %s: %s', $3::text, left($4::text, 2000)), now() WHERE $4::text <> ''
ON CONFLICT (subject, problem, database) DO UPDATE SET cause = EXCLUDED.cause
