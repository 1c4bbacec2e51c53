SET LOCAL ROLE lease_owner;

-- What can be known of a transfer that release 0.7.0 or an earlier one has stored without facts.
-- What remains unknown counts as begun, with an unknown amount, which a person decides after a restore.

-- p_stored is the transfer's row of schema 39, if it has one. Release 0.6.0 marked a payment by hand only in the reason of its
-- retry, and only the journal says that an operator has dismissed a held transfer.
CREATE OR REPLACE FUNCTION lease.older_transfer(l lease.lease, p_stored lease.transfer_payment) RETURNS lease.transfer_payment
LANGUAGE plpgsql STABLE AS $$
DECLARE
  t lease.transfer_payment := lease.new_transfer(l);
  v_code constant text := CASE WHEN l.state = 'dead' THEN (l.health).code END;
  journaled record;
  sealed record;
BEGIN
  SELECT coalesce(bool_or(starts_with(j.payload::json ->> 'reason', 'transfer resolve --paid-elsewhere: ')), false) AS is_paid_elsewhere,
         (array_agg(j.event ORDER BY j.number DESC))[1] AS last_event
    INTO journaled FROM lease.journal j WHERE j.subject = l.lease AND j.kind = l.kind AND j.event IN ('retried', 'dismissed');
  SELECT min(s.began_at) AS first_at, count(DISTINCT s.seal) = 1 AS is_once INTO sealed FROM lease.seals_of_transfer(l.lease) s;

  t.payment := coalesce(p_stored.payment, 1);
  t.is_paid_elsewhere := coalesce(p_stored.is_paid_elsewhere, journaled.is_paid_elsewhere);
  t.is_disputed := coalesce(p_stored.is_disputed, false);
  t.state := CASE WHEN t.is_paid_elsewhere THEN 'confirmed'
                  WHEN t.is_disputed THEN 'disputed'
                  WHEN l.since IS NULL AND l.payload ->> 'held' = 'true' THEN 'held'
                  WHEN l.since IS NULL AND l.fence IS NULL THEN 'new'
                  ELSE 'begun' END;
  IF v_code IS NOT NULL AND NOT t.is_disputed AND NOT t.is_paid_elsewhere THEN
    t.state := CASE WHEN v_code IN ('refused', 'returned', 'held') THEN v_code
                    WHEN v_code IN ('withheld', 'dropped') THEN CASE t.state WHEN 'begun' THEN 'unsent' ELSE t.state END
                    ELSE 'begun' END;
  END IF;
  -- An item finishes only if its payee has got what is due. A later item may have an outdated payload.
  t.amount := CASE WHEN sealed.is_once OR l.state = 'finished' AND l.generation IS NULL THEN nullif(l.payload ->> 'amount', '0')
                   WHEN l.state = 'finished' THEN lease.amount_due(l) END;
  t.sendable_since := least(sealed.first_at, (SELECT to_timestamp(s.serial / 1000000) FROM lease.item_serial s
                                               WHERE s.lease = l.lease AND s.kind = l.kind));
  t.is_stopped := l.state = 'cancelled' OR journaled.last_event IS NOT DISTINCT FROM 'dismissed'
                  OR l.dismissed_at IS NOT NULL AND coalesce(v_code, '') NOT IN ('held', 'withheld', 'dropped');
  RETURN t;
END
$$;

RESET ROLE;
