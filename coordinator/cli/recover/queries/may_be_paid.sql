-- The periods with the doubt may_be_paid, until they are released or closed. They are the keys of a JSON object.
WITH period AS MATERIALIZED (SELECT kind, lease, period, state, doubts FROM lease.periods)
SELECT coalesce(json_object_agg(kind || '/' || lease, true), '{}')
  FROM (SELECT kind, lease FROM lease.run_problems WHERE code = 'may_be_paid'
        UNION
        SELECT p.kind, p.lease FROM period p
         WHERE p.doubts::text LIKE '%[may_be_paid]%'
           AND NOT EXISTS (SELECT FROM lease.releases r WHERE r.prefix = p.kind || '/' || p.lease || '/')
           AND NOT EXISTS (SELECT FROM period c WHERE c.kind = p.kind AND c.period = p.period AND c.state = 'closed')) unpaid
