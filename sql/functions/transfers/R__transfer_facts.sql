SET LOCAL ROLE lease_owner;

-- A transfer has many items over time: a hold, a redo, a return and a restore each enqueue it again. lease.transfer_payment
-- has what outlasts them. This file reads and writes that row. A caller that writes it has locked the transfer's item.

-- Other items pay for little more than the search of their payload's text.
CREATE OR REPLACE FUNCTION lease.is_transfer(l lease.lease) RETURNS boolean
LANGUAGE sql IMMUTABLE AS $$
  SELECT CASE WHEN l.items IS NULL AND strpos(l.payload::text, '"seal"') > 0
              THEN length(l.payload ->> 'seal') = 64 AND l.payload ->> 'amount' IS NOT NULL AND l.lease LIKE '%/%/%/%' END IS TRUE
$$;

CREATE OR REPLACE FUNCTION lease.new_transfer(l lease.lease) RETURNS lease.transfer_payment
LANGUAGE plpgsql IMMUTABLE AS $$
DECLARE
  t lease.transfer_payment;
BEGIN
  t.kind := l.kind;
  t.lease := l.lease;
  t.state := 'new';
  t.currency := l.payload ->> 'currency';
  t.payment := 1;
  t.is_paid_elsewhere := false;
  t.is_disputed := false;
  t.is_stopped := false;
  t.is_reopened := false;
  RETURN t;
END
$$;

CREATE OR REPLACE FUNCTION lease.read_transfer(l lease.lease) RETURNS lease.transfer_payment
LANGUAGE plpgsql STABLE AS $$
DECLARE
  t lease.transfer_payment;
BEGIN
  SELECT * INTO t FROM lease.transfer_payment x WHERE x.lease = l.lease AND x.kind = l.kind;
  IF NOT FOUND AND l.state = 'ready' AND l.since IS NULL AND l.fence IS NULL THEN
    RETURN lease.new_transfer(l);
  END IF;
  RETURN CASE WHEN t.state IS NULL THEN lease.older_transfer(l, t) ELSE t END;
END
$$;

CREATE OR REPLACE FUNCTION lease.write_transfer(t lease.transfer_payment) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  INSERT INTO lease.transfer_payment VALUES (t.*)
  ON CONFLICT ON CONSTRAINT transfer_payment_pkey DO UPDATE SET
    payment = t.payment, is_paid_elsewhere = t.is_paid_elsewhere, is_disputed = t.is_disputed, state = t.state, amount = t.amount,
    currency = t.currency, key_number = t.key_number, sendable_since = t.sendable_since,
    is_stopped = t.is_stopped, is_reopened = t.is_reopened, retried_after = t.retried_after, resolved_at = t.resolved_at,
    upheld_payments = t.upheld_payments, reported_fence = t.reported_fence, unanswered_fence = t.unanswered_fence;
END
$$;

-- The results of the sealed period that the transfer belongs to. A redone period has several.
CREATE OR REPLACE FUNCTION lease.seals_of_transfer(p_name text) RETURNS TABLE (number bigint, seal text, began_at timestamptz)
LANGUAGE sql STABLE AS $$
  SELECT a.number, a.result ->> 'seal', a.began_at FROM lease.period_attempt a
   WHERE a.kind = split_part(p_name, '/', 1) AND a.lease = split_part(p_name, '/', 2) || '/' || split_part(p_name, '/', 3) AND a.result ? 'seal'
$$;

-- The amount that a Sender finds due for the item. It is NULL if nothing is due, or if a redo has outdated the payload.
CREATE OR REPLACE FUNCTION lease.amount_due(l lease.lease) RETURNS text
LANGUAGE plpgsql STABLE AS $$
BEGIN
  IF (SELECT s.seal FROM lease.seals_of_transfer(l.lease) s ORDER BY s.number DESC LIMIT 1) <> l.payload ->> 'seal' THEN
    RETURN NULL;
  END IF;
  RETURN nullif(l.payload ->> 'amount', '0');
END
$$;

-- The amount that the bank may have once the item is granted. It is NULL, for unknown, if the transfer may have left
-- before a purge or an adoption, because a redo may have changed the amount since.
CREATE OR REPLACE FUNCTION lease.amount_begun(t lease.transfer_payment, l lease.lease) RETURNS text
LANGUAGE plpgsql STABLE AS $$
BEGIN
  IF t.state = 'new' AND t.sendable_since IS NOT NULL THEN
    RETURN NULL;
  END IF;
  RETURN lease.amount_due(l);
END
$$;

-- Takes the record that a Sender or an operator reports as `transfer`. A report that is not well-formed changes nothing.
-- A Sender may be reading a database that was just restored, so its report cannot undo a payment or a return.
CREATE OR REPLACE FUNCTION lease.with_report(t lease.transfer_payment, p_report json, p_is_verdict boolean) RETURNS lease.transfer_payment
LANGUAGE plpgsql STABLE AS $$
DECLARE
  a_number constant text := '^-?[0-9]{1,40}(?:\.[0-9]{1,40})?$';
  v_state constant text := p_report ->> 'state';
  v_payment constant int := substring(p_report ->> 'payment' FROM '^[1-9][0-9]{0,3}$')::int;
  v_keyed_at constant timestamptz := to_timestamp(substring(p_report ->> 'keyed_at' FROM '^[0-9]{1,10}$')::double precision);
  v_bank constant text := (SELECT s.bank FROM lease.record_states s WHERE s.state = v_state);
BEGIN
  IF v_bank IS NULL OR v_payment IS NULL OR v_payment < t.payment
     OR v_payment = t.payment AND t.state IN ('sent', 'confirmed') AND v_bank <> 'yes' AND NOT p_is_verdict THEN
    RETURN t;
  END IF;
  t.state := v_state;
  t.payment := v_payment;
  t.amount := substring(p_report ->> 'amount' FROM a_number);
  t.currency := coalesce(substring(p_report ->> 'currency' FROM '^\w{1,12}$'), t.currency);
  t.key_number := coalesce(substring(p_report ->> 'key_number' FROM '^[0-9]{1,9}$')::int, t.key_number);
  t.is_paid_elsewhere := p_report ->> 'verdict' IS NOT DISTINCT FROM 'paid_elsewhere';
  t.is_disputed := v_state = 'disputed';
  t.sendable_since := CASE WHEN v_bank <> 'no' THEN least(t.sendable_since, v_keyed_at) END;
  RETURN t;
END
$$;

-- Whether an operator has stopped the transfer, and a Sender has nothing to book for it. No outbox can then request it.
CREATE OR REPLACE FUNCTION lease.stays_stopped(t lease.transfer_payment) RETURNS boolean
LANGUAGE plpgsql IMMUTABLE AS $$
BEGIN
  RETURN t.is_stopped AND t.state IN ('new', 'unsent', 'held', 'denied') AND t.payment = 1;
END
$$;

-- Whether an operator has stopped a transfer whose payment has come back. A restore of the application's database may have
-- undone the booking of that return, and only a Sender can tell. It books the return, and sends nothing.
CREATE OR REPLACE FUNCTION lease.may_have_return_to_book(t lease.transfer_payment) RETURNS boolean
LANGUAGE plpgsql IMMUTABLE AS $$
BEGIN
  RETURN t.is_stopped AND t.payment > 1;
END
$$;

-- Whether the application's database may have failed over since that time. Each outbox of the kind is then on another server, or
-- is silent. An idle forwarder announces every 10 seconds.
CREATE OR REPLACE FUNCTION lease.may_have_failed_over(p_kind text, p_since timestamptz, p_at timestamptz) RETURNS boolean
LANGUAGE sql STABLE AS $$
  SELECT bool_and(s.first_at > p_since OR s.seen_at < p_at - interval '15 seconds') IS TRUE
    FROM lease.outbox_source s WHERE s.kind = p_kind AND s.is_allowed
$$;

-- Notes that the bank may get the transfer from now on. Returns the grant's payload, which tells the Sender what is remembered.
-- A Sender that has died may have paid. Its record says so, unless a failover has lost that commit.
CREATE OR REPLACE FUNCTION lease.grant_transfer(l lease.lease) RETURNS text
LANGUAGE plpgsql AS $$
DECLARE
  t lease.transfer_payment := lease.read_transfer(l);
  v_reported_fence bigint;
BEGIN
  IF t.state IN ('new', 'unsent', 'held', 'denied') OR t.state = 'refused' AND t.amount LIKE '-%' AND NOT t.is_stopped
     OR t.state IN ('refused', 'returned') AND t.retried_after IS NOT NULL THEN
    t.amount := lease.amount_begun(t, l);
    t.state := 'begun';
    t.sendable_since := least(t.sendable_since, l.since);
    t.reported_fence := NULL;
  ELSIF t.state NOT IN ('refused', 'returned') THEN
    IF t.unanswered_fence IS NOT NULL AND lease.may_have_failed_over(t.kind, t.sendable_since, l.since) THEN
      t.reported_fence := greatest(t.reported_fence, t.unanswered_fence);
    END IF;
    v_reported_fence := t.reported_fence;
  END IF;
  t.unanswered_fence := l.fence;
  PERFORM lease.write_transfer(t);
  RETURN (SELECT json_object_agg(m.key, m.value)::text FROM (
    SELECT e.key, e.value FROM json_each(l.payload) e WHERE e.key <> 'transfer'
    UNION ALL
    SELECT 'transfer', json_strip_nulls(json_build_object(
             'payment', t.payment, 'amount', t.amount, 'key_number', t.key_number,
             'sendable_since', floor(extract(epoch FROM t.sendable_since)), 'stopped', nullif(t.is_stopped, false),
             'reopened', nullif(t.is_reopened, false), 'retried_after', t.retried_after, 'reported_fence', v_reported_fence,
             'spent', nullif(v_reported_fence IS NOT NULL AND t.state <> 'begun', false)))) m);
END
$$;

RESET ROLE;
