SET LOCAL ROLE lease_owner;

-- What a command means for a transfer, beyond what it means for any item. In each function, `l` is the item before the
-- command, and `d` is the usual decision.

-- Whether the item has ended, and the transfer would go on without an operator, as a held one does.
CREATE OR REPLACE FUNCTION lease.is_resting(l lease.lease) RETURNS boolean
LANGUAGE plpgsql STABLE AS $$
BEGIN
  RETURN l.state = 'dead' AND EXISTS (SELECT FROM lease.transfer_states s WHERE s.state = (l.health).code AND s.is_dismissed);
END
$$;

-- A Sender's finish, fail or release. With the code `waiting` it has only enqueued the transfer again, so a retry still counts.
CREATE OR REPLACE FUNCTION lease.after_attempt(t lease.transfer_payment, c lease.input, d lease.decision) RETURNS lease.transfer_payment
LANGUAGE plpgsql STABLE AS $$
BEGIN
  t.unanswered_fence := NULL;
  IF c.transfer IS NOT NULL THEN
    t := lease.with_report(t, c.transfer::json, false);
    t.reported_fence := greatest(t.reported_fence, substring(c.transfer::json ->> 'fence' FROM '^[0-9]{1,16}$')::bigint);
    -- An operator has stopped it in the application's database, before it had an item.
    t.is_stopped := t.is_stopped OR (c.code IN ('dropped', 'withheld') AND c.transfer::json ->> 'verdict' = 'stopped') IS TRUE;
  ELSIF (d.lease).ended_at IS NULL THEN
    RETURN t;
  END IF;
  IF c.code IS DISTINCT FROM 'waiting' THEN
    t.retried_after := NULL;
    t.is_reopened := t.is_reopened AND (d.lease).ended_at IS NULL;
  END IF;
  RETURN t;
END
$$;

-- Whether the attempt only reports again what an operator has dismissed, because a restore or a redo has enqueued the transfer.
CREATE OR REPLACE FUNCTION lease.repeats_dismissed(t lease.transfer_payment, c lease.input, d lease.decision) RETURNS boolean
LANGUAGE plpgsql STABLE AS $$
DECLARE
  reported lease.transfer_payment;
BEGIN
  IF NOT t.is_stopped OR t.state NOT IN ('refused', 'returned') OR t.state IS DISTINCT FROM ((d.lease).health).code THEN
    RETURN false;
  END IF;
  reported := lease.with_report(t, c.transfer::json, false);
  RETURN (reported.payment = t.payment AND reported.amount::numeric = t.amount::numeric) IS TRUE;
END
$$;

-- A retry asks for a payment, and ends a stop. One with a verdict does neither, and neither does that of a transfer which is
-- listed as undecided: a retry of the whole kind must not pay what an operator has cancelled.
CREATE OR REPLACE FUNCTION lease.after_retry(t lease.transfer_payment, l lease.lease, c lease.input, p_at timestamptz)
RETURNS lease.transfer_payment LANGUAGE plpgsql AS $$
BEGIN
  t.is_reopened := true;
  IF c.transfer IS NULL AND c.verdict IS NULL THEN
    IF (l.health).code IS DISTINCT FROM 'undecided' OR l.dismissed_at IS NOT NULL THEN
      t.is_stopped := false;
      -- A verdict may come before the next attempt, and only a retry that follows it asks for a payment.
      t.retried_after := CASE WHEN t.state NOT IN ('undecided', 'disputed') THEN lease.last_fence() END;
    END IF;
    RETURN t;
  END IF;
  t.resolved_at := p_at;
  t.reported_fence := lease.last_fence() + 1;   -- A verdict leaves the record's fence as it is.
  IF c.verdict = 'paid_elsewhere' THEN
    IF t.is_disputed THEN
      t.upheld_payments := t.upheld_payments || (t.payment - 1);
    END IF;
    t.state := 'confirmed';
    t.amount := coalesce(t.amount, lease.amount_due(l));
    t.is_paid_elsewhere := true;
    t.is_disputed := false;
  END IF;
  RETURN lease.with_report(t, c.transfer::json, true);
END
$$;

-- Whether a retry counts although the item has not ended. A payment by hand does, because until a Sender finds its record,
-- only this copy would outlast a restore. So does the end of a stop, if the item only waits for a booking.
CREATE OR REPLACE FUNCTION lease.retries_open_item(t lease.transfer_payment, l lease.lease, c lease.input) RETURNS boolean
LANGUAGE plpgsql STABLE AS $$
BEGIN
  IF c.verdict = 'paid_elsewhere' THEN
    RETURN l.state IN ('ready', 'held');
  END IF;
  RETURN l.state = 'ready' AND t.is_stopped AND c.verdict IS NULL AND c.transfer IS NULL AND c.seen IS NULL
     AND EXISTS (SELECT FROM lease.record_states s WHERE s.state = t.state AND s.bank = 'no');
END
$$;

-- Outcomes in order: out_of_step, if it is paid; cancelled, also while it rests; the usual refusal. If the bank may have it,
-- it is listed as undecided.
CREATE OR REPLACE FUNCTION lease.cancel_transfer(t lease.transfer_payment, l lease.lease, c lease.input, d lease.decision)
RETURNS lease.decision LANGUAGE plpgsql AS $$
DECLARE
  v_bank constant text := (SELECT s.bank FROM lease.record_states s WHERE s.state = t.state);
BEGIN
  IF (d.result).outcome <> 'cancelled' AND NOT lease.is_resting(l) THEN
    RETURN d;
  ELSIF v_bank = 'yes' THEN
    d := (l, lease.unapplied(l, c, 'out_of_step'));
    d.result.reason := 'already_paid';
  ELSIF lease.is_resting(l) THEN
    d.result.outcome := 'cancelled';
    d.result.holder := NULL;
    d.result.payload := lease.operator_of(c);
  ELSIF v_bank = 'maybe' OR t.state = 'new' AND t.sendable_since IS NOT NULL THEN
    d.lease.state := 'dead';
    d.lease.health.code := 'undecided';
    d.result.state := 'dead';
    d.result.reason := 'perhaps_paid';
  END IF;
  RETURN d;
END
$$;

-- Stores the facts that the command decides. A cancel or dismiss with a `cause` comes from `leasectl outbox`, and is no stop.
CREATE OR REPLACE FUNCTION lease.decide_transfer(l lease.lease, c lease.input, d lease.decision, p_at timestamptz)
RETURNS lease.decision LANGUAGE plpgsql AS $$
DECLARE
  t lease.transfer_payment := lease.read_transfer(CASE WHEN lease.is_transfer(l) THEN l ELSE d.lease END);
BEGIN
  IF c.command = 'cancel' AND c.verdict IS DISTINCT FROM 'restore' THEN
    d := lease.cancel_transfer(t, l, c, d);
  END IF;
  CASE
    WHEN c.verdict = 'requeue' AND c.command = 'dismiss' THEN
      t.is_stopped := false;
      d.lease := l;
      d.result.outcome := 'dismissed';
      d.result.holder := NULL;
      d.result.payload := lease.operator_of(c);
    WHEN c.verdict = 'restore' THEN
      IF (d.result).outcome = 'dismissed' THEN
        d.lease.health.code := 'waiting';
      END IF;
    WHEN (d.result).outcome IN ('cancelled', 'dismissed') THEN
      t.is_stopped := true;
      t.retried_after := NULL;
      IF lease.is_resting(l) THEN
        d.lease.health.code := 'dropped';
      END IF;
      -- An attempt that is under way may have found a hold, which it can no longer report.
      IF t.state IN ('held', 'begun') THEN
        INSERT INTO lease.recent_stop VALUES (t.kind, t.lease, p_at) ON CONFLICT (kind, lease) DO UPDATE SET at = p_at;
      END IF;
    WHEN (d.result).outcome = 'retried' THEN
      t := lease.after_retry(t, l, c, p_at);
      -- The verdict that the bank has not paid leaves a Sender nothing to do. The item stays dead, for a retry that asks to pay.
      IF c.transfer IS NOT NULL AND t.state = 'refused' AND l.state = 'dead' AND (l.dismissed_at IS NULL OR t.is_stopped) THEN
        t.is_reopened := false;
        t.retried_after := NULL;
        l.health.code := 'refused';
        d := (l, lease.applied(l, 'retried', p_changes_lease => true, p_payload => lease.operator_of(c)));
      END IF;
    WHEN c.command = 'retry' AND lease.retries_open_item(t, l, c) THEN
      t := lease.after_retry(t, l, c, p_at);
      t.is_reopened := false;
      d.result.outcome := 'retried';
      d.result.holder := NULL;
      d.result.payload := lease.operator_of(c);
    WHEN c.command IN ('finish', 'fail', 'release') AND (d.result).changes_lease THEN
      IF lease.repeats_dismissed(t, c, d) THEN
        d.lease.dismissed_at := p_at;
      END IF;
      t := lease.after_attempt(t, c, d);
    WHEN (d.result).outcome = 'requested' THEN
      t.currency := coalesce(t.currency, (d.lease).payload ->> 'currency');
      IF t.state = 'new' THEN   -- Before an adoption, another installation may have granted it.
        SELECT to_timestamp(c.serial / 1000000) INTO t.sendable_since FROM lease.identity i
         WHERE c.serial < extract(epoch FROM i.installed_at) * 1000000;
        -- In an old period, it may also have been sent and purged.
        t.sendable_since := least(t.sendable_since, (SELECT min(s.began_at) FROM lease.seals_of_transfer(t.lease) s
                                                      WHERE s.began_at < (SELECT k.kept_from FROM lease.kinds k WHERE k.kind = t.kind)));
      END IF;
    ELSE
      RETURN d;
  END CASE;
  IF lease.stays_stopped(t) AND ((d.lease).health).code IN ('waiting', 'withheld') THEN
    d.lease.health.code := 'dropped';
  END IF;
  PERFORM lease.write_transfer(t);
  d.result.basis := lease.describe_transfer(t, d.lease, c.serial);
  RETURN d;
END
$$;

RESET ROLE;
