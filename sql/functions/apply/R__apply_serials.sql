SET LOCAL ROLE lease_owner;

-- A serial identifies one request for a name: it is the time of its first sending, in microseconds. An outbox repeats the
-- request until it is answered `final`. A repeat begins nothing, however late it comes, and a higher serial is new work.

-- What becomes of each name: 'new' work, 'open' while it or its predecessor is in progress or dead, 'final', or 'unknown' with
-- a reason. A name is unknown if the serial that would tell may have been purged, or lost in a restore. `final` has the reason
-- 'not_begun' if the item was cancelled before its first grant. So has a transfer that stays stopped, unless nothing is due.
-- A repeat begins something only for two transfers. One was cancelled, and may still have a return to book. The other was
-- granted before its outbox came to the present server, so a failover may have lost what its Sender wrote. That needs
-- a reported fence, without which the next Sender would not notice the loss, and would pay again.
CREATE OR REPLACE FUNCTION lease.judge_serials(c lease.input, k lease.kind, p_at timestamptz)
RETURNS TABLE (no int, verdict text, reason text) LANGUAGE plpgsql AS $$
DECLARE
  v_kept_from constant numeric := extract(epoch FROM p_at - k.keep_final / 2) * 1000000;   -- the other half is for clock skew
  v_jumped constant numeric := extract(epoch FROM (SELECT i.jumped_at FROM lease.identity i)) * 1000000;
  v_moved_at constant timestamptz := (SELECT max(s.first_at) FROM lease.outbox_source s WHERE s.kind = k.kind AND s.is_allowed);
  is_replay constant boolean := EXISTS (SELECT FROM lease.lost_command x WHERE x.message_key = lease.message_key(c.source, c.message_id));
BEGIN
  RETURN QUERY
  SELECT q.no, CASE WHEN q.doubt IS NOT NULL THEN 'unknown' WHEN q.is_open THEN 'open' WHEN q.is_repeat OR q.is_stopped THEN 'final' ELSE 'new' END,
         coalesce(q.doubt, CASE WHEN q.is_repeat AND q.is_untouched THEN 'not_begun'
                                WHEN q.is_stopped THEN CASE WHEN c.payloads[q.no]::json ->> 'amount' <> '0' THEN 'not_begun' END END)
    FROM (SELECT u.no::int, s.serial = u.serial AND l.needs_sender IS NOT TRUE AS is_repeat, l.is_open, l.is_stopped,
                 l.is_untouched AND u.serial < v_jumped IS NOT TRUE AS is_untouched,
                 CASE WHEN s.serial = u.serial THEN NULL
                      WHEN s.serial > u.serial THEN 'superseded'
                      WHEN u.serial < v_kept_from THEN 'purged'
                      WHEN is_replay OR u.serial < v_jumped THEN (
                        SELECT 'recovered' FROM lease.recovered r WHERE r.lease = u.name AND r.kind = k.kind AND r.generation IS NOT NULL)
                 END AS doubt
            FROM unnest(c.names, c.serials) WITH ORDINALITY u (name, serial, no)
            LEFT JOIN LATERAL (SELECT x.serial FROM lease.item_serial x WHERE x.lease = u.name AND x.kind = k.kind LIMIT 1) s ON true
            LEFT JOIN LATERAL (SELECT x.bundle FROM lease.bundled_item x WHERE x.lease = u.name AND x.kind = k.kind LIMIT 1) b ON true
            LEFT JOIN LATERAL (SELECT x.ended_at IS NULL OR x.state = 'dead' AND x.dismissed_at IS NULL AS is_open,
                                      x.state = 'cancelled' AND x.since IS NULL AS is_untouched,
                                      CASE WHEN (x.state = 'cancelled' OR x.dismissed_at IS NOT NULL) AND lease.is_transfer(x)
                                           THEN lease.stays_stopped(lease.read_transfer(x)) END AS is_stopped,
                                      CASE WHEN x.state = 'cancelled' AND lease.is_transfer(x)
                                           THEN lease.may_have_return_to_book(lease.read_transfer(x))
                                           WHEN x.since < v_moved_at AND (x.state = 'finished' OR lease.is_resting(x)) AND lease.is_transfer(x)
                                           THEN (lease.read_transfer(x)).reported_fence IS NOT NULL END AS needs_sender
                                 FROM lease.lease x
                                WHERE x.lease = coalesce(b.bundle, u.name) AND x.kind = k.kind LIMIT 1) l ON true
           WHERE u.serial IS NOT NULL OFFSET 0) q;
END
$$;

-- New work for a name forgets its last grant. After a restore of the outbox, that grant tells that its file may be gone.
-- Every row conflicts: unlike an UPDATE with a join, this finds each by its key under any plan.
CREATE OR REPLACE FUNCTION lease.note_earlier_grants(p_kind text, p_names text[]) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  INSERT INTO lease.item_serial
  SELECT DISTINCT o.kind, o.lease, o.serial, o.serial, o.granted_at
    FROM unnest(p_names) u (name), LATERAL (SELECT * FROM lease.outbox_items x WHERE x.lease = u.name AND x.kind = p_kind LIMIT 1) o
   WHERE o.granted_at IS NOT NULL
  ON CONFLICT (lease, kind) DO UPDATE SET earlier_serial = EXCLUDED.earlier_serial, earlier_granted_at = EXCLUDED.earlier_granted_at;
END
$$;

-- The phase of lease.apply before the routing: leaves in each bulk request only the names that are new work, once in a batch.
-- Locks: bundles, so that one transaction at a time judges serials.
CREATE OR REPLACE FUNCTION lease.sort_serials(p_batch lease.batch, INOUT inputs lease.input[], p_at timestamptz)
LANGUAGE plpgsql AS $$
DECLARE
  c lease.input;
  v_begun text[] := '{}'::text[];   -- KIND/NAME
  i int := 0;
BEGIN
  FOREACH c IN ARRAY inputs LOOP
    i := i + 1;
    CONTINUE WHEN c.serials IS NULL OR c.refusal IS NOT NULL OR c.repeat IS NOT NULL;
    PERFORM lease.lock_bundles();
    SELECT coalesce(array_agg(q.name ORDER BY q.no) FILTER (WHERE q.stays), '{}'),
           array_agg(q.payload ORDER BY q.no) FILTER (WHERE q.stays), array_agg(q.serial ORDER BY q.no) FILTER (WHERE q.stays),
           array_agg(concat('{"lease":', to_json(q.name), ',"outcome":"', q.verdict, '"', ',"reason":"' || q.reason || '"', '}') ORDER BY q.no)
             FILTER (WHERE q.verdict IN ('final', 'unknown')),
           v_begun || array_agg(c.kind || '/' || q.name) FILTER (WHERE q.stays)
      INTO c.names, c.payloads, c.serials, c.known, v_begun
      FROM (SELECT u.*, j.verdict, j.reason,
                   j.verdict IS NULL OR j.verdict = 'new' AND c.kind || '/' || u.name NOT IN (SELECT unnest(v_begun)) AS stays
              FROM unnest(c.names, c.payloads, c.serials) WITH ORDINALITY u (name, payload, serial, no)
              FULL JOIN lease.judge_serials(c, p_batch.kinds[array_position(p_batch.kind_names, c.kind)],
                                            coalesce(p_at, clock_timestamp())) j ON j.no = u.no) q;
    PERFORM lease.note_earlier_grants(c.kind, c.names);
    c.again := NULL;
    inputs[i] := c;
  END LOOP;
END
$$;

CREATE OR REPLACE FUNCTION lease.note_serials(p_kinds text[], p_names text[], p_serials bigint[]) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  INSERT INTO lease.item_serial SELECT u.kind, u.name, max(u.serial) FROM unnest(p_kinds, p_names, p_serials) u (kind, name, serial)
   WHERE u.serial IS NOT NULL GROUP BY 1, 2
  ON CONFLICT (lease, kind) DO UPDATE SET serial = EXCLUDED.serial;
END
$$;

-- The phase of lease.apply after the commands, for items that got their own lease. One that met another request's item is
-- not noted, so its repeat begins it when that one has ended.
CREATE OR REPLACE FUNCTION lease.note_begun(p_inputs lease.input[], p_results lease.result[]) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  PERFORM lease.note_serials(array_agg((u.c).kind), array_agg((u.c).subject), array_agg((u.c).serial))
     FROM (SELECT unnest(p_inputs) AS c, unnest(p_results) AS r) u
    WHERE (u.c).serial IS NOT NULL AND (u.r).changes_lease HAVING count(*) > 0;
END
$$;

RESET ROLE;
