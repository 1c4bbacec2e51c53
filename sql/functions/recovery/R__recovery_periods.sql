SET LOCAL ROLE lease_owner;

-- A jump recovers the periods' seals and totals, with which an application that was restored too is compared.

-- Part of lease.recover, before it notes the periods' endings.
CREATE OR REPLACE FUNCTION lease.recover_attempts(p_at timestamptz) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  INSERT INTO lease.period_history (kind, lease, job, state, changed_at)
  SELECT DISTINCT r.kind, r.lease, split_part(r.lease, '/', 1), 'free', p_at FROM lease.lost_record r WHERE r.facts ? 'result'
  ON CONFLICT DO NOTHING;
  INSERT INTO lease.period_attempt (kind, lease, number, attempt, holder, fence, began_at, ended_at, outcome, result)
  SELECT r.kind, r.lease, r.number, r.attempt, r.holder, r.fence, coalesce(r.since, p_at), coalesce(r.since, p_at), 'finished', r.facts -> 'result'
    FROM lease.lost_record r WHERE r.facts ? 'result'
  ON CONFLICT DO NOTHING;
END
$$;

-- Part of lease.recover, after it has noted the endings. A finished period gets its result back, and the dismissal of its doubts.
CREATE OR REPLACE FUNCTION lease.recover_results() RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  UPDATE lease.period_history h SET result = q.result
    FROM (SELECT DISTINCT ON (r.lease, r.kind) r.lease, r.kind, r.facts -> 'result' AS result FROM lease.lost_record r
           WHERE r.facts ? 'result' ORDER BY r.lease, r.kind, r.number DESC) q
   WHERE h.lease = q.lease AND h.kind = q.kind AND h.state = 'finished';
  INSERT INTO lease.arriving_release
  SELECT DISTINCT r.kind, r.lease FROM lease.lost_record r WHERE r.facts -> 'result' ? 'transfers'
  ON CONFLICT (lease, kind) DO UPDATE SET count_at = NULL;
  UPDATE lease.period_history h SET doubts_dismissed_by = r.facts ->> 'doubts_dismissed_by' FROM lease.lost_record r
   WHERE r.facts ? 'doubts_dismissed_by' AND h.lease = r.lease AND h.kind = r.kind AND h.state = 'finished'
     AND NOT EXISTS (SELECT FROM lease.lost_record x WHERE x.lease = r.lease AND x.kind = r.kind AND x.number > r.number AND x.state IS NOT NULL);
END
$$;

RESET ROLE;
