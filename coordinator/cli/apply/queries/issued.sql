-- The highest fence that this installation can have given to the database $1, which remembers the fence $2. That is lower than
-- the last fence if the adoption of another database has skipped $2. A gate's own floor can lie just below an adoption's.
SELECT coalesce((SELECT min(a.issued) FROM lease.adoptions a
                  WHERE $2::text::bigint > a.issued AND $2::text::bigint < a.floor - 1
                    AND NOT EXISTS (SELECT FROM lease.adoptions own WHERE own.database = $1::text OR own.remembered = $2::text::bigint)),
                i.last_fence)
  FROM lease.installation i
