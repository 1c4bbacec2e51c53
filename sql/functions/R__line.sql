SET LOCAL ROLE lease_owner;

-- The line of starts that wait: parts of lease.apply, which has pinned the search_path, and lease.serve_line, which the reaper calls. Everybody locks
-- leases first and waiters then.
--
-- A start with wait_ms that meets `held` or `busy` gets a row in lease.waiter and the answer `waiting`. It keeps its ticket while it is asked again in time
-- (a new message with a higher refresh); `leave`, or a start of the same holder without wait_ms, ends its waiting. Any start that shares a resource with one that
-- came earlier is held behind it, so many resources are not starved by few. Covers of a run that has begun pass: it has its place already.

-- Who is to be served before this start: the first in line with a resource of it, or somebody else for the same lease. NULL: nobody.
DROP FUNCTION IF EXISTS lease.ahead_in_line(text, text, text[], timestamptz);   -- before it had p_holder
CREATE OR REPLACE FUNCTION lease.ahead_in_line(p_kind text, p_lease text, p_holder text, p_targets text[], p_at timestamptz)
RETURNS TABLE (ticket bigint, kind text, lease text, holder text, resource text)
LANGUAGE sql STABLE AS $$
  WITH own AS (SELECT x.* FROM lease.waiter x WHERE x.kind = p_kind AND x.lease = p_lease AND x.open_until >= p_at),
       ahead AS (
         SELECT w.ticket, w.kind, w.lease, w.holder, f.resource
           FROM lease.waiting_for f JOIN lease.waiter w ON w.ticket = f.ticket
          WHERE f.resource = ANY (p_targets) AND w.open_until >= p_at AND NOT (w.kind = p_kind AND w.lease = p_lease)
            AND w.ticket < coalesce((SELECT o.ticket FROM own o WHERE o.holder = p_holder), 9223372036854775807)
         UNION ALL SELECT o.ticket, o.kind, o.lease, o.holder, NULL FROM own o
          WHERE o.ticket < coalesce((SELECT m.ticket FROM own m WHERE m.holder = p_holder), 9223372036854775807))
  SELECT * FROM ahead a ORDER BY a.ticket, a.resource LIMIT 1
$$;

-- Parked edits have their place before the starts that came later: a row for which one may be made now, since the lease that it waited for is over. NULL: there is none.
-- p_ended: fences whose leases have ended in this batch. One that a stranger's lock keeps from being made is in nobody's way.
CREATE OR REPLACE FUNCTION lease.edit_ahead(p_kind text, p_lease text, p_holder text, p_targets lease.targets, p_ended bigint[], p_at timestamptz) RETURNS text
LANGUAGE sql STABLE AS $$
  WITH own AS (SELECT coalesce((SELECT w.since FROM lease.waiter w WHERE (w.kind, w.lease, w.holder) = (p_kind, p_lease, p_holder)), p_at) AS since)
  SELECT e.type || '/' || e.id
    FROM (SELECT x.* FROM unnest(p_targets.rows) r JOIN lease.parked_edit x ON x.type = r.type AND x.id = ANY (r.ids)
          UNION ALL
          SELECT x.* FROM unnest(p_targets.plain) u JOIN lease.parked_edit x ON right(u, 2) = '/*' AND x.type = left(u, -2)) e
   WHERE e.asked_at < (SELECT since FROM own) AND e.expires_at >= p_at AND e.blocked_by IS NOT NULL
     AND (e.blocked_by = ANY (p_ended)
          OR NOT EXISTS (SELECT FROM lease.lease l WHERE l.fence = e.blocked_by AND l.state = 'held' AND (l.lease_until IS NULL OR l.lease_until > p_at)))
   LIMIT 1
$$;

-- Takes a place in the queue, or keeps it. Returns until when; NULL if the queue is full.
DROP FUNCTION IF EXISTS lease.join_line(text, text, text, text[], boolean, text[], bigint, text, bigint, bigint, text, text, text, bigint, bigint, timestamptz);
CREATE OR REPLACE FUNCTION lease.join_line(c lease.input, t lease.taking, p_at timestamptz)
RETURNS timestamptz LANGUAGE plpgsql AS $$
DECLARE
  waiters_max constant int := 10000;
  w lease.waiter;
BEGIN
  SELECT * INTO w FROM lease.waiter x WHERE (x.kind, x.lease, x.holder) = (c.kind, c.subject, c.holder) FOR NO KEY UPDATE;
  IF (w.open_until >= p_at AND w.resources = coalesce(c.resources, '{}') AND w.tables = coalesce(c.tables, '{}')
      AND w.more = (c.more IS TRUE)) IS NOT TRUE THEN
    DELETE FROM lease.waiter x WHERE x.ticket = w.ticket;
    IF (SELECT count(*) FROM lease.waiter) >= waiters_max THEN
      RETURN NULL;
    END IF;
    INSERT INTO lease.waiter (kind, lease, holder, ticket, resources, more, tables, refresh, open_until, asked_at, source, message_id, retry_at)
    VALUES (c.kind, c.subject, c.holder, nextval('lease.ticket'), coalesce(c.resources, '{}'), c.more IS TRUE, coalesce(c.tables, '{}'), 0,
            p_at, p_at, c.source, c.message_id, CASE WHEN t.blocked_by IS NULL AND t.behind IS NULL THEN p_at END)
    ON CONFLICT DO NOTHING RETURNING * INTO w;
    IF NOT FOUND THEN
      RAISE EXCEPTION 'another transaction queued the same start' USING ERRCODE = 'serialization_failure';
    END IF;
    INSERT INTO lease.waiting_for (resource, ticket) SELECT DISTINCT u, w.ticket FROM unnest(lease.names_of(c)) u;
  END IF;
  UPDATE lease.waiter x
     SET refresh = greatest(x.refresh, c.refresh), open_until = greatest(x.open_until, p_at + c.wait_ms * interval '1 ms'), asked_at = p_at,
         ttl_ms = c.ttl_ms, payload = c.payload, again = c.again, min_hold_ms = c.min_hold_ms, require_guarded = c.require_guarded,
         recurring = c.recurring, afresh = c.afresh, pinned = c.pinned, expect_every_ms = c.expect_every_ms,
         job = c.job, scheduled = c.scheduled,
         waits_for_room = t.reason IS NOT DISTINCT FROM 'max_held',
         source = c.source, message_id = c.message_id, traceparent = c.traceparent, blocked_by = t.blocked_by, behind = t.behind
   WHERE x.ticket = w.ticket RETURNING x.open_until INTO w.open_until;
  RETURN w.open_until;
END
$$;

-- Before it told anything.
DROP FUNCTION IF EXISTS lease.leave_line(text, text, text);

-- It was granted, or refused for good, or asks no more. False: it was not in line.
CREATE OR REPLACE FUNCTION lease.leave_line(p_kind text, p_lease text, p_holder text) RETURNS boolean
LANGUAGE plpgsql AS $$
BEGIN
  DELETE FROM lease.waiter w WHERE w.kind = p_kind AND w.lease = p_lease AND w.holder = p_holder;
  RETURN FOUND;
END
$$;

-- Its turn came, and something is in the way still: who, or nobody who would tell when it is over. Then it is tried again at growing intervals.
CREATE OR REPLACE FUNCTION lease.stay_in_line(p_ticket bigint, t lease.taking, p_at timestamptz) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  UPDATE lease.waiter w
     SET blocked_by = t.blocked_by, behind = t.behind, tries = w.tries + 1, waits_for_room = t.reason IS NOT DISTINCT FROM 'max_held',
         retry_at = CASE WHEN t.blocked_by IS NULL AND t.behind IS NULL THEN p_at + least(50 * 2 ^ least(w.tries, 10), 5000) * interval '1 ms' END
   WHERE w.ticket = p_ticket;
END
$$;

-- The queued start as a command of lease.apply. The columns of lease.waiter are named like the fields of lease.input.
CREATE OR REPLACE FUNCTION lease.start_of(w lease.waiter) RETURNS jsonb
LANGUAGE sql STABLE AS $$
  SELECT to_jsonb(w) || jsonb_build_object('command', 'start', 'subject', w.lease, 'is_internal', true)
$$;

-- The queued starts that wait for a run which p_inputs may end: the first for each lease. They are decided like any
-- start that follows the end, so a choice that is wrong only costs a try. The reaper serves the rest: starts over a
-- table with a fence column, whose triggers can refuse the commit, and all starts while parked edits may come first.
CREATE OR REPLACE FUNCTION lease.successors(p_inputs lease.input[], p_at timestamptz) RETURNS lease.input[]
LANGUAGE plpgsql AS $$
DECLARE
  successors_max constant int := 20;   -- each may cover 10,000 rows
  v_fences bigint[];
  c lease.input;
BEGIN
  FOREACH c IN ARRAY p_inputs LOOP
    IF c.command IN ('finish', 'fail', 'release') AND c.is_item IS NOT TRUE THEN
      v_fences := v_fences || c.fence;
    END IF;
  END LOOP;
  IF v_fences IS NULL THEN
    RETURN NULL;
  END IF;
  RETURN ARRAY(
    SELECT jsonb_populate_record(NULL::lease.input, lease.start_of(q.w))
      FROM (SELECT DISTINCT ON (w.kind, w.lease) w FROM lease.waiter w
             WHERE w.blocked_by = ANY (v_fences) AND w.open_until >= p_at ORDER BY w.kind, w.lease, w.ticket) q
     WHERE NOT EXISTS (SELECT FROM lease.parked_edit)
       AND NOT EXISTS (SELECT FROM lease.guarded g, unnest((q.w).resources || (q.w).tables) u
                        WHERE NOT g.has_side_rows AND g.type = split_part(u, '/', 1))
     ORDER BY (q.w).ticket LIMIT successors_max);
END
$$;

-- The other starts for a lease that was just granted now wait for that grant. Trying each would only find out the same.
CREATE OR REPLACE FUNCTION lease.wait_for_grant(l lease.lease) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  UPDATE lease.waiter w SET blocked_by = l.fence, behind = NULL, retry_at = NULL, waits_for_room = false
   WHERE w.ticket = ANY (ARRAY(SELECT x.ticket FROM lease.waiter x WHERE x.kind = l.kind AND x.lease = l.lease
                                  FOR NO KEY UPDATE SKIP LOCKED));
END
$$;

-- Tries the starts in line whose way may be free, in the order of their tickets, at most p_limit: through lease.apply, as if they came now. The reaper calls it
-- in a transaction of its own, since users' triggers may run in it. Returns how many were granted or refused for good, how many were tried, and the ticket of
-- one that was tried alone. If the commit is refused then, p_refused names it at the next call, with the SQLSTATE in p_fault: it is answered and not tried.
DROP FUNCTION IF EXISTS lease.serve_line(int, timestamptz);   -- before it had p_refused
CREATE OR REPLACE FUNCTION lease.serve_line(p_limit int, p_at timestamptz DEFAULT NULL, p_refused bigint DEFAULT NULL, p_fault text DEFAULT NULL)
RETURNS TABLE (served int, tried int, alone bigint)
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET plan_cache_mode = force_generic_plan AS $$
#variable_conflict use_column
DECLARE
  v_cut timestamptz := coalesce(p_at, clock_timestamp());
  v_starts jsonb;
BEGIN
  PERFORM lease.keep_schema();
  WITH due AS (
         SELECT w.* FROM lease.waiter w
          WHERE w.ticket >= coalesce(p_refused, 0) AND w.open_until >= v_cut
            AND CASE WHEN w.waits_for_room THEN w.ticket IN (SELECT unnest(lease.next_for_room(v_cut)))
                     ELSE w.retry_at IS NULL OR w.retry_at <= v_cut END
            AND NOT EXISTS (SELECT FROM lease.waiter x WHERE x.ticket = w.behind AND x.open_until >= v_cut)
            AND NOT EXISTS (SELECT FROM lease.lease l WHERE l.fence = w.blocked_by AND l.state = 'held' AND (l.lease_until IS NULL OR l.lease_until > v_cut))
          ORDER BY w.ticket LIMIT p_limit)
  SELECT jsonb_agg(lease.start_of(w) ORDER BY w.ticket), count(*), CASE count(*) WHEN 1 THEN min(w.ticket) END
    INTO v_starts, tried, alone FROM due w;
  IF alone = p_refused THEN
    v_starts[0] := v_starts[0] || jsonb_build_object('refusal', 'malformed', 'reason', 'database_refused', 'field', p_fault);
  END IF;
  served := 0;
  IF tried > 0 THEN
    SELECT count(a.number) FILTER (WHERE a.ord = 0) INTO served FROM lease.apply(v_starts::json, p_at) AS a;
  END IF;
  RETURN NEXT;
END
$$;

GRANT EXECUTE ON FUNCTION lease.serve_line TO lease_coordinator;
RESET ROLE;
