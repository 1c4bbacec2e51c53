SET LOCAL ROLE lease_owner;

-- A claim is decided in two steps, before and after lease.match_demand.

-- Records what workers ask for. The highest total and refresh win, so a repeated claim asks for nothing more. A demand
-- keeps its ticket while it stays open. Tickets are drawn in batch order; rows are locked in key order.
CREATE OR REPLACE FUNCTION lease.record_demand(p_batch lease.batch, p_inputs lease.input[]) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  INSERT INTO lease.demand AS d (kind, worker, credit_total, refresh, ttl_ms, open_until, asked_at, ticket, source,
                                 message_id, traceparent)
  SELECT q.kind, q.worker, q.credit_total, q.refresh, coalesce((q.newest).ttl_ms, k.ttl_ms),
         coalesce(p_batch.at + nullif((q.newest).wait_ms, 0) * interval '1 ms', 'infinity'), p_batch.at, q.ticket,
         (q.newest).source, (q.newest).message_id, (q.newest).traceparent
    FROM (SELECT o.*, nextval('lease.ticket') AS ticket
            FROM (SELECT c.kind COLLATE "C" AS kind, c.subject COLLATE "C" AS worker, p_inputs[max(c.ordinality)] AS newest,
                         max(coalesce(c.credit_total, 0)) AS credit_total, max(coalesce(c.refresh, 0)) AS refresh
                    FROM unnest(p_inputs) WITH ORDINALITY c
                   WHERE c.command = 'claim' AND c.refusal IS NULL AND c.repeat IS NULL
                   GROUP BY 1, 2 ORDER BY min(c.ordinality)) o OFFSET 0) q
    JOIN lease.kind k ON k.kind = q.kind
   ORDER BY q.kind, q.worker
  ON CONFLICT (kind, worker) DO UPDATE SET
    credit_total = greatest(d.credit_total, EXCLUDED.credit_total),
    refresh = greatest(d.refresh, EXCLUDED.refresh),
    ticket = CASE WHEN d.credit_total > d.granted_total AND d.open_until >= p_batch.at THEN d.ticket ELSE EXCLUDED.ticket END,
    ttl_ms = EXCLUDED.ttl_ms, open_until = EXCLUDED.open_until, asked_at = EXCLUDED.asked_at, is_over = false,
    source = EXCLUDED.source, message_id = EXCLUDED.message_id, traceparent = EXCLUDED.traceparent;
END
$$;

-- 'granted', 'waiting' or 'empty'. The grants count for a worker's newest claim, which closes the demand unless it waits.
CREATE OR REPLACE FUNCTION lease.answer_claims(p_batch lease.batch, p_inputs lease.input[], p_results lease.result[],
  p_grants lease.pool_grant[])
RETURNS lease.result[] LANGUAGE plpgsql AS $$
DECLARE
  claim record;
  r lease.result;
BEGIN
  IF p_batch.claimed_kinds IS NULL THEN
    RETURN p_results;
  END IF;
  FOR claim IN
    SELECT c.ordinality::int AS ord, c.kind, c.subject, c.source, c.message_id, c.refresh, c.wait_ms, g.count,
           c.ordinality = max(c.ordinality) OVER (PARTITION BY c.kind, c.subject) AS is_newest
      FROM unnest(p_inputs) WITH ORDINALITY c
      LEFT JOIN (SELECT (u.item).kind, (u.item).holder, count(*) FROM unnest(p_grants) u GROUP BY 1, 2) g
             ON g.kind = c.kind AND g.holder = c.subject
     WHERE c.command = 'claim' AND c.refusal IS NULL AND c.repeat IS NULL
     ORDER BY c.ordinality DESC
  LOOP
    IF claim.is_newest AND coalesce(claim.wait_ms, 0) = 0 THEN
      UPDATE lease.demand d SET open_until = '-infinity' WHERE d.kind = claim.kind AND d.worker = claim.subject;
    END IF;
    r := p_results[claim.ord];
    r.holder := claim.subject;
    r.refresh := claim.refresh;
    r.count := CASE WHEN claim.is_newest THEN coalesce(claim.count, 0) ELSE 0 END;
    r.outcome := CASE
      WHEN r.count > 0 THEN 'granted'
      WHEN claim.wait_ms > 0 AND (SELECT d.credit_total > d.granted_total AND d.open_until >= p_batch.at FROM lease.demand d
                                   WHERE d.kind = claim.kind AND d.worker = claim.subject) THEN 'waiting'
      ELSE 'empty' END;
    p_results[claim.ord] := r;
    IF r.outcome <> 'waiting' THEN   -- as which it was remembered
      UPDATE lease.dedup d SET outcome = r.outcome
       WHERE d.slot = p_batch.dedup_slot AND d.key = lease.message_key(claim.source, claim.message_id);
    END IF;
  END LOOP;
  RETURN p_results;
END
$$;

RESET ROLE;
