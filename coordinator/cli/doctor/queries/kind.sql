-- The checks of the kind $1, as a code and what was seen. $2: it has transfers, and nobody has chosen its keep. $3: it has files.
SELECT 'short_keep', format('it keeps a sent transfer for %s', k.keep_final) FROM lease.kinds k
 WHERE k.kind = $1::text AND $2::boolean AND k.keep_final <= interval '30 days'
UNION ALL
SELECT 'no_budget', 'any number of files can be deleted in an hour' FROM lease.kinds k
 WHERE k.kind = $1::text AND k.budget IS NULL AND ($3::boolean OR k.kind IN (SELECT d.kind FROM lease.deleters d))
UNION ALL
-- A worker that is alive holds items or keeps a claim open. Between two claims, it has just been seen.
SELECT 'worker_absent', 'no worker holds or claims its items' FROM lease.kinds k
 WHERE k.kind = $1::text
   AND NOT EXISTS (SELECT FROM lease.workers w
                    WHERE w.kind = k.kind AND (w.held > 0 OR w.credit > 0 OR w.seen_at > statement_timestamp() - interval '10 seconds'))
   AND NOT EXISTS (SELECT FROM lease.stalls s   -- The problem no_worker says it already.
                    WHERE s.problem = 'no_worker' AND s.subject = k.kind AND s.since < statement_timestamp() - interval '1 minute')
