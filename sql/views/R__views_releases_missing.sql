SET LOCAL ROLE lease_owner;

-- A release reports itself at its first call, also if it has nothing to send yet. One that is never called shows only as a
-- [transfers] section too many, because each release has a kind of its own. Any job that comes after another counts as a
-- release here, since it may call the bank itself. This reads a few index entries for each job, however old the job is.
CREATE OR REPLACE FUNCTION lease.jobs_without_release()
RETURNS TABLE (kind text, job text, application text, first_lease text, since timestamptz)
LANGUAGE plpgsql STABLE SECURITY DEFINER SET search_path = pg_catalog, pg_temp ROWS 1
SET plan_cache_mode = force_generic_plan SET enable_seqscan = off SET enable_bitmapscan = off SET jit = off AS $$
DECLARE
  patience constant interval := interval '7 days';   -- An approval may take this long, and may be what calls the release.
  months_max constant int := 3;                      -- A job that catches up on this many months has kept its payees waiting already.
BEGIN
  RETURN QUERY
    WITH payer AS (
      SELECT s.database, min(s.application) AS application, count(*) AS sections, max(k.added_at) AS added_at
        FROM lease.setup s JOIN lease.kind_setup k ON k.application = s.application AND k.database = s.database
       WHERE s.entries ? ('transfers application ' || k.kind) GROUP BY s.database),
    own AS (
      SELECT p.*, k.kind, k.job, latest.result, (SELECT count(*) FROM lease.follower f WHERE f.after = k.job AND f.kind = k.kind) AS releases
        FROM payer p, lease.known_jobs k,
             LATERAL (SELECT h.place, h.is_retired, h.result FROM lease.period_history h
                       WHERE h.job = k.job AND h.kind = k.kind AND h.attempts > 0 ORDER BY h.changed_at DESC LIMIT 1) latest
       WHERE NOT latest.is_retired
         -- A job says "shop.public at HOST #SERVER" where leasectl says "shop #SERVER". On MySQL only the names agree.
         AND (regexp_replace(latest.place, '\.public at .* #', ' #') = p.database
              OR split_part(latest.place, ' at ', 1) = split_part(p.database, ' #', 1))),
    early AS (   -- Until its job has had a period, a release may belong to any database.
      SELECT count(*) AS releases FROM lease.calendar c
       WHERE c.after IS NOT NULL AND NOT lease.has_history(c.kind, c.after)
         AND NOT EXISTS (SELECT FROM lease.unsettled_periods(c, statement_timestamp(), 1))),
    lacking AS MATERIALIZED (
      SELECT o.* FROM own o
       WHERE o.releases = 0 AND (o.result IS NULL OR o.result ? 'seal')
         AND o.sections > (SELECT sum(x.releases) FROM own x WHERE x.database = o.database) + (SELECT e.releases FROM early e))
    SELECT l.kind, l.job, l.application, sealed.first_lease, sealed.since
      FROM lacking l,
           LATERAL (SELECT min(oldest.lease) AS first_lease, min(oldest.changed_at) AS since, count(*) AS periods
                      FROM (SELECT h.lease, h.changed_at FROM lease.period_history h
                             WHERE h.job = l.job AND h.kind = l.kind AND h.changed_at >= l.added_at AND h.result ? 'seal'
                             ORDER BY h.changed_at LIMIT months_max) oldest) sealed
     WHERE sealed.since < statement_timestamp() - patience
        OR sealed.periods = months_max AND EXISTS (SELECT FROM lease.calendar c WHERE c.job = l.job AND c.kind = l.kind AND c.every = 'month');
END
$$;

-- `lease` is the release's period, and `sealed` that of the job before it. A redo needs a new release. `lease` is NULL
-- if no release has ever been called for the job, which may also pay by other means.
CREATE OR REPLACE VIEW lease.unreleased_periods AS
  SELECT h.kind, f.job || '/' || p.period AS lease, h.lease AS sealed, h.job
    FROM lease.period_history h LEFT JOIN lease.follower f ON f.after = h.job AND f.kind = h.kind
   CROSS JOIN substr(h.lease, length(h.job) + 2) p (period)
    LEFT JOIN lease.calendar c ON c.job = f.job AND c.kind = f.kind
    LEFT JOIN lease.period_history r ON r.lease = f.job || '/' || p.period AND r.kind = f.kind
   WHERE h.state = 'finished' AND h.result ? 'seal' AND NOT h.is_retired AND p.period >= coalesce(c.first, '')
     AND (r.code IN ('paid_elsewhere', 'abandoned') OR r.state = 'finished' AND r.changed_at > h.began_at) IS NOT TRUE
     AND (SELECT bool_and(x.is_retired) FROM lease.period_history x WHERE x.job = f.job AND x.kind = f.kind) IS NOT TRUE;
COMMENT ON VIEW lease.unreleased_periods IS 'The sealed periods that a release has yet to send. It reads all periods. Internal.';

GRANT SELECT ON lease.unreleased_periods TO lease_coordinator, lease_reader;
GRANT EXECUTE ON FUNCTION lease.jobs_without_release TO lease_coordinator, lease_reader;
RESET ROLE;
