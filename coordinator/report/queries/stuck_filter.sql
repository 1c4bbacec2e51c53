-- The condition on each row of a problem, before any row is cut off. $2 an application or NULL, $3 a subject or NULL.
-- With an application, it leaves out what belongs to another one.
($3::text IS NULL OR candidate.subject::text = $3)
AND ($2::text IS NULL OR NOT EXISTS (
       SELECT FROM lease.kinds k WHERE k.kind = split_part(candidate.subject::text, '/', 1) AND k.outbox_of <> $2
       UNION ALL
       SELECT FROM lease.setups s WHERE s.application = candidate.subject::text AND s.application <> $2
                                    AND s.application NOT IN (SELECT k.kind FROM lease.kinds k)))
AND ($2::text IS NULL OR own.code <> 'setup_differs' OR candidate.subject::text = $2)
