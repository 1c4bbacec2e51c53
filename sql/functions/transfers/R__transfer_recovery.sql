SET LOCAL ROLE lease_owner;

-- Brings back the transfers that this database has lost: from the topics after a restore, and from an application's
-- database if the topics are gone too.

-- The member `transfer` of each result that changes a transfer. It has all that a jump needs to put the transfer back.
CREATE OR REPLACE FUNCTION lease.describe_transfer(t lease.transfer_payment, l lease.lease, p_serial bigint) RETURNS jsonb
LANGUAGE plpgsql STABLE AS $$
BEGIN
  RETURN jsonb_build_object('transfer', jsonb_strip_nulls(jsonb_build_object(
    'state', t.state, 'amount', t.amount, 'currency', t.currency, 'payment', t.payment, 'key_number', t.key_number,
    'sendable_since', t.sendable_since, 'retried_after', t.retried_after, 'resolved_at', t.resolved_at,
    'upheld_payments', t.upheld_payments, 'is_paid_elsewhere', nullif(t.is_paid_elsewhere, false),
    'is_disputed', nullif(t.is_disputed, false), 'is_stopped', nullif(t.is_stopped, false), 'is_reopened', nullif(t.is_reopened, false),
    'reported_fence', t.reported_fence, 'unanswered_fence', t.unanswered_fence,
    'payload', l.payload, 'serial', p_serial, 'code', (l.health).code, 'dismissed_at', l.dismissed_at)));
END
$$;

-- Writes a transfer's item that waits for a worker or has ended, and journals it. The caller holds the journal's lock.
CREATE OR REPLACE FUNCTION lease.restate_transfer(l lease.lease, p_at timestamptz) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  DELETE FROM lease.lease x WHERE x.lease = l.lease AND x.kind = l.kind;
  INSERT INTO lease.lease VALUES (l.*);
  INSERT INTO lease.journal (number, at, event, reason, kind, subject, generation, state, fence, min_fence, since, attempt,
                             changes_lease, is_grant)
  VALUES (lease.next_numbers(1, p_at) + 1, p_at, 'restated', 'recovered', l.kind, l.lease, l.generation, l.state, l.fence,
          coalesce(l.fence, lease.last_fence()) + 1, l.since, l.attempt, true, false);
END
$$;

-- Puts one transfer back as its last result describes it. lease.recover has written the item if it has ended.
CREATE OR REPLACE FUNCTION lease.recover_transfer(described lease.lost_record, p_at timestamptz) RETURNS void
LANGUAGE plpgsql AS $$
DECLARE
  v_facts constant jsonb := described.facts -> 'transfer';
  l lease.lease;
  changed lease.lost_record;
  v_granted_at timestamptz;
  v_serial bigint;
  v_last bigint;
BEGIN
  SELECT * INTO l FROM lease.lease x WHERE x.lease = described.lease AND x.kind = described.kind;
  IF NOT FOUND THEN
    l := lease.absent_lease();
    l.kind := described.kind;
    l.lease := described.lease;
  END IF;
  SELECT * INTO changed FROM lease.lost_record r
   WHERE r.lease = l.lease AND r.kind = l.kind AND r.state IS NOT NULL ORDER BY r.number DESC LIMIT 1;
  SELECT max(r.number), max((r.facts #>> '{transfer,serial}')::bigint), min(r.since) FILTER (WHERE r.number > described.number)
    INTO v_last, v_serial, v_granted_at FROM lease.lost_record r WHERE r.lease = l.lease AND r.kind = l.kind;

  l.payload := v_facts -> 'payload';
  IF changed.state IN ('ready', 'held') THEN   -- A lost grant is stale, so its item waits again.
    l := lease.in_state(l, 'ready', p_at);
    l.generation := changed.generation;
    l.attempt := coalesce(changed.attempt, 0);
    l.since := changed.since;
    l.fence := CASE WHEN NOT EXISTS (SELECT FROM lease.lease x WHERE x.fence = changed.fence) THEN changed.fence ELSE l.fence END;
    l.holder := NULL;
    l.claim_id := NULL;
    l.health := NULL;
    l.dismissed_at := NULL;
    PERFORM lease.restate_transfer(l, p_at);
  ELSIF l.state = 'absent' THEN
    RETURN;
  ELSE
    UPDATE lease.lease x
       SET payload = l.payload, health.code = CASE WHEN v_granted_at IS NULL THEN v_facts ->> 'code' END,
           dismissed_at = CASE WHEN v_granted_at IS NULL THEN (v_facts ->> 'dismissed_at')::timestamptz END
     WHERE x.lease = l.lease AND x.kind = l.kind;
  END IF;

  PERFORM lease.write_transfer(jsonb_populate_record(lease.new_transfer(l), v_facts));
  IF v_granted_at IS NOT NULL THEN
    l.since := v_granted_at;
    PERFORM lease.grant_transfer(l);
  END IF;
  PERFORM lease.note_serials(ARRAY[l.kind], ARRAY[l.lease], ARRAY[v_serial]);
  -- Nothing about it is unknown now, and none of its lost commands is decided again.
  INSERT INTO lease.recovered (kind, lease, ended_number, lacks_payload) VALUES (l.kind, l.lease, v_last, false)
  ON CONFLICT (lease, kind) DO UPDATE SET generation = NULL, open_generation = NULL, ended_number = v_last, lacks_payload = false;
  PERFORM lease.note_decision(l.kind, l.lease, p_at);
END
$$;

-- Part of lease.recover. A transfer has no description if the topics have only its grants, or if release 0.9.0 has written them.
CREATE OR REPLACE FUNCTION lease.recover_transfers(p_at timestamptz) RETURNS void
LANGUAGE plpgsql SET enable_seqscan = off SET jit = off AS $$
BEGIN
  UPDATE lease.transfer_payment t
     SET state = 'begun', amount = lease.amount_begun(t, l), sendable_since = least(t.sendable_since, g.since), retried_after = NULL,
         reported_fence = NULL
    FROM (SELECT r.kind, r.lease, min(r.since) AS since FROM lease.lost_record r WHERE r.since IS NOT NULL GROUP BY 1, 2) g
    JOIN lease.lease l ON l.lease = g.lease AND l.kind = g.kind
   WHERE t.lease = g.lease AND t.kind = g.kind AND t.state IN ('new', 'unsent', 'held', 'denied', 'refused', 'returned');
  UPDATE lease.transfer_payment t SET is_stopped = true FROM lease.lost_endings e
   WHERE t.lease = e.lease AND t.kind = e.kind AND e.state = 'cancelled' AND e.number > 0;   -- Number 0 is an end that was not published.
  PERFORM lease.recover_transfer(q.described, p_at)
     FROM (SELECT DISTINCT ON (r.lease, r.kind) r AS described FROM lease.lost_record r JOIN lease.kind k USING (kind)
            WHERE r.facts ? 'transfer' ORDER BY r.lease, r.kind, r.number DESC) q;
END
$$;

-- Takes what an application's database has of a transfer: its `payload`, its record as `transfer`, whether its row `is_queued`
-- in the outbox, and perhaps a `decision` that this database lacks. An unpaid transfer that no row will request gets an item,
-- so that every command works on it. Returns whether anything has changed.
CREATE OR REPLACE FUNCTION lease.load_transfer(p_kind text, p_lease text, p_told json, p_decision text, p_at timestamptz) RETURNS boolean
LANGUAGE plpgsql AS $$
DECLARE
  is_sent constant boolean := p_told #>> '{transfer,state}' IS NOT DISTINCT FROM 'sent';
  v_retried_after constant bigint := CASE WHEN p_decision = 'retried' THEN (p_told ->> 'retried_after')::bigint END;
  is_retry_open constant boolean := v_retried_after >= coalesce((p_told ->> 'fence')::bigint, 0);
  l lease.lease;
  t lease.transfer_payment;
BEGIN
  SELECT * INTO l FROM lease.lease x WHERE x.lease = p_lease AND x.kind = p_kind;
  IF p_decision IS NULL AND (l.payload IS NOT NULL OR l.state IS NULL AND (p_told ->> 'is_queued')::boolean IS NOT FALSE)
     OR EXISTS (SELECT FROM lease.bundled_item b WHERE b.lease = p_lease AND b.kind = p_kind AND b.bundle IS NOT NULL) THEN
    RETURN false;
  END IF;
  SELECT * INTO l FROM lease.lease x WHERE x.lease = p_lease AND x.kind = p_kind FOR UPDATE;
  IF NOT FOUND THEN
    l := lease.absent_lease();
    l.kind := p_kind;
    l.lease := p_lease;
  END IF;
  l.payload := coalesce(l.payload, p_told -> 'payload');

  SELECT * INTO t FROM lease.transfer_payment x WHERE x.lease = p_lease AND x.kind = p_kind AND x.state IS NOT NULL;
  t := lease.with_report(CASE WHEN FOUND THEN t ELSE lease.new_transfer(l) END, p_told -> 'transfer', false);
  IF p_decision IS NOT NULL THEN
    t.is_stopped := p_decision = 'stopped';
    t.retried_after := CASE WHEN is_retry_open THEN v_retried_after END;
  END IF;
  IF l.state <> 'absent' THEN
    UPDATE lease.lease x SET payload = l.payload WHERE x.lease = p_lease AND x.kind = p_kind;
    UPDATE lease.recovered r SET generation = NULL, lacks_payload = false WHERE r.lease = p_lease AND r.kind = p_kind;
  -- The end of a stop needs an attempt too, which lists the transfer again.
  ELSIF is_retry_open AND NOT is_sent OR p_decision = 'open' AND t.state IN ('undecided', 'disputed', 'refused', 'returned') THEN
    t.is_reopened := true;
    PERFORM lease.restate_transfer(lease.in_state(l, 'ready', p_at), p_at);
  ELSIF NOT is_sent AND (t.is_stopped OR p_decision IS NULL) THEN
    l := lease.in_state(l, 'dead', p_at);
    l.health.code := 'dropped';
    l.dismissed_at := p_at;
    PERFORM lease.restate_transfer(l, p_at);
  ELSIF NOT t.is_stopped THEN
    RETURN false;
  END IF;
  PERFORM lease.write_transfer(t);
  RETURN true;
END
$$;

-- The stops, closed periods and pauses from before their table existed.
DO $$
BEGIN
  IF NOT EXISTS (SELECT FROM lease.operator_decision) THEN
    PERFORM lease.note_decision(k.kind, '', now()) FROM lease.kind k WHERE k.is_paused;
    PERFORM lease.note_decision(l.kind, l.lease, coalesce(l.dismissed_at, l.ended_at, now())) FROM lease.lease l
      WHERE l.state IN ('cancelled', 'dead', 'ready', 'held') AND ((l.health).job IS NOT NULL OR lease.is_transfer(l));
  END IF;
END
$$;

RESET ROLE;
