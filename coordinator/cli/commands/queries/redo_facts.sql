-- What the coordinator knows about a period that is to be redone. $1 is KIND/JOB/PERIOD.
-- The columns say whether a correction makes up for a change of it, and whether its release has found its sealed rows edited.
SELECT lease.is_corrected(r.kind, r.lease)::int,
       EXISTS (SELECT FROM lease.run_problems p
                WHERE p.kind = r.kind AND p.code IN ('payouts_edited', 'unsendable') AND strpos(p.cause, $1::text) > 0)::int
  FROM (SELECT split_part($1::text, '/', 1), substr($1::text, strpos($1::text, '/') + 1)) AS r (kind, lease)
