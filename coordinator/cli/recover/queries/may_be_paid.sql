-- The periods with the doubt may_be_paid, until they are released or closed. They are the keys of a JSON object.
-- Once the doubt is dismissed, a job without a release has nothing left to wait for.
SELECT coalesce(json_object_agg(kind || '/' || lease, true), '{}')
  FROM (SELECT kind, lease FROM lease.run_problems WHERE code = 'may_be_paid'
        UNION
        SELECT p.kind, p.lease FROM lease.periods p JOIN lease.unreleased_periods u ON u.kind = p.kind AND u.sealed = p.lease
         WHERE p.doubts::text LIKE '%[may_be_paid]%' AND u.lease IS NOT NULL) unpaid
