SET LOCAL ROLE lease_owner;

-- A kind's max_held. A lease counts until the journal has its end or expiry, so the cap holds at every journal number.
-- Items are counted under the journal's lock, and runs under lease.lock_capped_runs.

-- Locks: the deduplication slot, to wait for batches that know another cap, rate, budget or brake.
CREATE OR REPLACE FUNCTION lease.note_cap() RETURNS trigger
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  IF (NEW.max_held, NEW.rate, NEW.budget, NEW.brake_after) IS DISTINCT FROM (OLD.max_held, OLD.rate, OLD.budget, OLD.brake_after)
     OR NEW.budget_ms <> OLD.budget_ms OR NEW.rate_per_minute IS DISTINCT FROM OLD.rate_per_minute THEN
    PERFORM pg_advisory_xact_lock(1279611205, 2);
    NEW.capped_after := (SELECT coalesce(max(j.number), 0) FROM lease.journal j);
  END IF;
  RETURN NEW;
END
$$;
CREATE OR REPLACE TRIGGER note_cap BEFORE INSERT OR UPDATE ON lease.kind FOR EACH ROW EXECUTE FUNCTION lease.note_cap();

-- One transaction at a time starts runs of kinds with a cap.
CREATE OR REPLACE FUNCTION lease.lock_capped_runs() RETURNS void
LANGUAGE sql AS $$ SELECT pg_advisory_xact_lock(1279611205, 24) $$;

-- How many more items or runs the stored leases leave room for.
CREATE OR REPLACE FUNCTION lease.room_of(k lease.kind) RETURNS int
LANGUAGE plpgsql AS $$
BEGIN
  RETURN (SELECT greatest(k.max_held - coalesce(sum(coalesce(l.items, 1)), 0), 0)::int
            FROM lease.lease l WHERE l.state = 'held' AND l.kind = k.kind);
END
$$;

-- Whether the start fits under the cap, beside the queued starts that are ahead of it. p_leases are newer than their rows.
CREATE OR REPLACE FUNCTION lease.has_room(c lease.input, k lease.kind, p_leases lease.lease[], p_at timestamptz) RETURNS boolean
LANGUAGE plpgsql AS $$
DECLARE
  v_ticket constant bigint := (SELECT w.ticket FROM lease.waiter w
                                WHERE (w.kind, w.lease, w.holder) = (c.kind, c.subject, c.holder) AND w.open_until >= p_at);
BEGIN
  RETURN k.max_held
       > (SELECT count(*) FROM unnest(p_leases) u WHERE u.state = 'held' AND u.kind = k.kind)
       + (SELECT count(*) FROM lease.lease l
           WHERE l.state = 'held' AND l.kind = k.kind AND l.lease NOT IN (SELECT u.lease FROM unnest(p_leases) u WHERE u.kind = k.kind))
       + (SELECT count(*) FROM (SELECT FROM lease.waiter w
                                 WHERE w.waits_for_room AND w.kind = k.kind AND w.ticket < coalesce(v_ticket, 9223372036854775807)
                                   AND w.open_until >= p_at LIMIT k.max_held) q);
END
$$;

-- The tickets of the queued starts that there is room for now.
CREATE OR REPLACE FUNCTION lease.next_for_room(p_at timestamptz) RETURNS bigint[]
LANGUAGE plpgsql AS $$
BEGIN
  RETURN ARRAY(
    SELECT q.ticket
      FROM lease.kind k,
           LATERAL (SELECT w.ticket FROM lease.waiter w WHERE w.waits_for_room AND w.kind = k.kind AND w.open_until >= p_at
                     ORDER BY w.ticket LIMIT CASE WHEN k.max_held IS NOT NULL THEN lease.room_of(k) END) q
     WHERE k.mode = 'run' AND k.kind IN (SELECT w.kind FROM lease.waiter w WHERE w.waits_for_room));
END
$$;

-- The first of these leases whose items fit into p_room. None is skipped, or single items would starve a bundle.
CREATE OR REPLACE FUNCTION lease.first_that_fit(p_kind text, p_names text[], p_room int, OUT names text[], OUT items int)
LANGUAGE plpgsql AS $$
BEGIN
  SELECT coalesce(array_agg(q.name ORDER BY q.no), '{}'), coalesce(max(q.total), 0)::int INTO names, items
    FROM (SELECT u.name, u.no,
                 sum(coalesce((SELECT l.items FROM lease.lease l WHERE l.lease = u.name AND l.kind = p_kind), 1)) OVER (ORDER BY u.no) AS total
            FROM unnest(p_names) WITH ORDINALITY u (name, no)) q
   WHERE q.total <= p_room;
END
$$;

RESET ROLE;
