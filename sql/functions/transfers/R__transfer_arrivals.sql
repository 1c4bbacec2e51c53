SET LOCAL ROLE lease_owner;

-- A transfer that has no item is either still in the outbox, or was sent and purged. This part of lease.housekeep finds out
-- when all transfers of a release have arrived. From then on, reports need to read only those that are not sent.
-- It counts about p_limit items, and returns whether it has counted any release. Locks: their rows, with SKIP LOCKED.
CREATE OR REPLACE FUNCTION lease.count_arrivals(p_limit int, p_at timestamptz) RETURNS boolean
LANGUAGE plpgsql SET enable_seqscan = off SET jit = off AS $$
DECLARE
  a lease.arriving_release;
  r record;
  v_count bigint;
  has_counted boolean := false;
BEGIN
  FOR a IN SELECT * FROM lease.arriving_release x WHERE x.count_at IS NULL OR x.count_at <= p_at LOOP
    EXIT WHEN p_limit <= 0;
    CONTINUE WHEN lease.awaits_last_transfer(a.kind, a.lease);
    has_counted := true;
    PERFORM FROM lease.arriving_release x WHERE x.lease = a.lease AND x.kind = a.kind FOR UPDATE SKIP LOCKED;
    CONTINUE WHEN NOT FOUND OR lease.awaits_last_transfer(a.kind, a.lease);   -- It may just have been released again.
    SELECT * INTO r FROM lease.releases x WHERE x.lease = a.lease AND x.kind = a.kind;
    SELECT count(*) INTO v_count FROM lease.transfers t WHERE t.kind = r.sends AND t.lease >= r.prefix AND t.lease < r.prefix_end AND t.is_owed;
    p_limit := p_limit - v_count - 100;   -- The lookups cost as much as a hundred items.
    IF v_count < r.released THEN   -- The pause doubles, because a row that was discarded from the outbox never arrives.
      UPDATE lease.arriving_release x SET count_at = p_at + greatest(p_at - r.ended_at, interval '30 seconds')
       WHERE x.lease = a.lease AND x.kind = a.kind;
    ELSE
      DELETE FROM lease.arriving_release x WHERE x.lease = a.lease AND x.kind = a.kind;
    END IF;
  END LOOP;
  RETURN has_counted;
END
$$;

RESET ROLE;
