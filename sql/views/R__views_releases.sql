SET LOCAL ROLE lease_owner;

-- A release is a period whose result has `transfers`. Each transfer is an item of the kind `sends`, and its name is the
-- prefix and the payee. No view here shows a payee's amount, which is application data.
-- A held transfer has an item for each time that its application is asked. That is `held` too, unless it is put off.

CREATE OR REPLACE VIEW lease.transfers AS
  SELECT l.kind, l.lease,
         CASE WHEN l.state = 'finished' THEN 'sent'
              WHEN l.state = 'dead' AND (l.health).code IN ('withheld', 'held', 'waiting') THEN (l.health).code
              WHEN l.state = 'cancelled' OR l.dismissed_at IS NOT NULL THEN 'dropped'
              WHEN l.state = 'dead' THEN coalesce((l.health).code, 'failed')
              WHEN l.payload ->> 'held' = 'true' AND (l.since IS NULL OR l.state = 'held') THEN 'held'
              ELSE 'waiting' END COLLATE "C" AS state,
         coalesce(l.ended_at, l.since) AS since, l.payload ->> 'amount' <> '0' AS is_owed,
         coalesce(l.payload ->> 'currency', (SELECT p.currency FROM lease.transfer_payment p WHERE p.lease = l.lease AND p.kind = l.kind)) AS currency
    FROM lease.lease l WHERE l.payload ->> 'seal' IS NOT NULL AND l.payload ->> 'amount' IS NOT NULL;
COMMENT ON VIEW lease.transfers IS 'The items that releases have enqueued. Select them by kind and by a range of names.';

-- From the last result of each, so that a period which is being released again still shows its transfers.
CREATE OR REPLACE VIEW lease.releases AS
  SELECT h.kind, h.lease, h.job, a.transfers ->> 'kind' COLLATE "C" AS sends, a.transfers ->> 'prefix' COLLATE "C" AS prefix,
         (left(a.transfers ->> 'prefix', -1) || '0') COLLATE "C" AS prefix_end,   -- the character after the slash
         (a.transfers ->> 'count')::bigint AS released, a.transfers ->> 'last' COLLATE "C" AS last, a.began_at, a.ended_at,
         (a.ended_at < statement_timestamp() - k.keep_final) IS TRUE AS may_be_purged, a.amount
    FROM lease.period_history h
   CROSS JOIN LATERAL (SELECT x.result -> 'transfers' AS transfers, x.began_at, x.ended_at,
                              coalesce(x.result #>> '{totals,amount}', (SELECT string_agg(t.value || ' ' || t.key, ', ' ORDER BY t.key)
                                                                          FROM jsonb_each_text(x.result -> 'totals') t)) AS amount
                         FROM lease.period_attempt x
                        WHERE x.lease = h.lease AND x.kind = h.kind AND x.result IS NOT NULL ORDER BY x.number DESC LIMIT 1) a
    LEFT JOIN lease.kind k ON k.kind = a.transfers ->> 'kind'
   WHERE a.transfers IS NOT NULL;
COMMENT ON VIEW lease.releases IS 'The periods that have released transfers, and where their items are.';

-- 'waiting' while a transfer is in the outbox, in progress or withheld; 'dead' if some for an operator are left; 'held'; or NULL.
-- The outbox is forwarded in order, so none is left there once the last has arrived. It reads a few index entries, and the held ones.
CREATE OR REPLACE FUNCTION lease.transfers_left(p_kind text, p_lease text) RETURNS text
LANGUAGE plpgsql STABLE SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET enable_seqscan = off SET jit = off AS $$
DECLARE
  r lease.releases;
  v_state text;
  v_code text;
  is_held boolean := false;
  is_closed boolean;
BEGIN
  SELECT * INTO r FROM lease.releases x WHERE x.lease = p_lease AND x.kind = p_kind;
  IF r.last IS NOT NULL AND NOT r.may_be_purged AND NOT EXISTS (
       SELECT FROM lease.lease l WHERE l.lease = r.prefix || r.last AND l.kind = r.sends
                                   AND (l.ended_at IS NULL OR l.ended_at >= r.began_at OR l.state <> 'finished')) THEN
    RETURN 'waiting';
  END IF;
  is_closed := EXISTS (SELECT FROM lease.period_history h WHERE h.lease = substr(left(r.prefix, -1), length(p_kind) + 2)
                                                            AND h.kind = p_kind AND h.code IN ('paid_elsewhere', 'abandoned'));
  FOREACH v_state IN ARRAY '{ready,held,dead}'::text[] LOOP
    FOR v_code IN
      SELECT CASE WHEN v_state = 'dead' THEN (l.health).code
                  WHEN l.payload ->> 'held' = 'true' AND (l.since IS NULL OR l.state = 'held') THEN 'held' END
        FROM lease.lease l WHERE l.state = v_state AND l.kind = r.sends AND l.lease >= r.prefix AND l.lease < r.prefix_end
                             AND (l.dismissed_at IS NULL OR (l.health).code IN ('withheld', 'held', 'waiting') AND NOT is_closed)
       ORDER BY l.state, l.kind, l.lease
    LOOP
      IF v_code IS DISTINCT FROM 'held' THEN
        RETURN CASE WHEN v_state = 'dead' AND coalesce(v_code, '') NOT IN ('withheld', 'waiting') THEN 'dead' ELSE 'waiting' END;
      END IF;
      is_held := true;
    END LOOP;
  END LOOP;
  RETURN CASE WHEN is_held THEN 'held' END;
END
$$;

-- A transfer that has no item is still in the outbox, or was purged after its end.
CREATE OR REPLACE VIEW lease.transfer_counts AS
  SELECT r.kind, r.lease, r.job, r.released, n.waiting + CASE WHEN r.may_be_purged THEN 0 ELSE n.absent END AS waiting, n.sent,
         n.refused, n.undecided, n.differs, n.failed, n.dropped, CASE WHEN r.may_be_purged THEN n.absent ELSE 0 END AS purged,
         n.withheld, n.returned, n.held
    FROM lease.releases r CROSS JOIN LATERAL (
      SELECT greatest(r.released - count(*) FILTER (WHERE t.is_owed), 0) AS absent,
             count(*) FILTER (WHERE t.state = 'waiting' AND t.is_owed) AS waiting,
             count(*) FILTER (WHERE t.state = 'sent' AND t.is_owed) AS sent, count(*) FILTER (WHERE t.state = 'refused') AS refused,
             count(*) FILTER (WHERE t.state = 'undecided') AS undecided, count(*) FILTER (WHERE t.state = 'differs') AS differs,
             count(*) FILTER (WHERE t.state = 'failed') AS failed, count(*) FILTER (WHERE t.state = 'dropped') AS dropped,
             count(*) FILTER (WHERE t.state = 'withheld' AND t.is_owed) AS withheld,
             count(*) FILTER (WHERE t.state = 'returned') AS returned, count(*) FILTER (WHERE t.state = 'held') AS held
        FROM lease.transfers t WHERE t.kind = r.sends AND t.lease >= r.prefix AND t.lease < r.prefix_end) n;
COMMENT ON VIEW lease.transfer_counts IS 'How the transfers of each released period stand. Select one period: it reads all of its items.';

CREATE OR REPLACE VIEW lease.dead_transfers AS
  SELECT l.kind, l.lease, (l.health).code, l.ended_at AS since,
         (SELECT p.payment - 1 FROM lease.transfer_payment p WHERE p.lease = l.lease AND p.kind = l.kind AND p.is_disputed) AS disputed_payment,
         -- A Sender of an earlier release reports no amount, so only its reason is certain.
         CASE WHEN coalesce((SELECT p.amount FROM lease.transfer_payment p WHERE p.lease = l.lease AND p.kind = l.kind), l.payload ->> 'amount') LIKE '-%'
              THEN (SELECT lease.finding_in(e.error) = 'amount_negative' FROM lease.errors e
                     WHERE e.lease = l.lease AND e.kind = l.kind ORDER BY e.number DESC LIMIT 1) END IS TRUE AS is_negative,
         (SELECT p.is_stopped FROM lease.transfer_payment p WHERE p.lease = l.lease AND p.kind = l.kind) IS TRUE AS is_stopped
    FROM lease.lease l
   WHERE l.state = 'dead' AND l.dismissed_at IS NULL AND (l.health).code IS NOT NULL;
COMMENT ON VIEW lease.dead_transfers IS 'The transfers that wait for an operator: refused, returned, undecided, or sent with an amount that differs.';

-- It has its own condition, because a join with dead_transfers is quadratic until the statistics show a burst of failures.
CREATE OR REPLACE VIEW lease.dead_items AS
  SELECT l.kind, l.lease, l.ended_at
    FROM lease.lease l
   WHERE l.state = 'dead' AND l.dismissed_at IS NULL AND (l.health).code IS NULL;
COMMENT ON VIEW lease.dead_items IS 'The dead items that wait for an operator, except those of lease.dead_transfers.';

CREATE OR REPLACE VIEW lease.unsent_periods AS
  SELECT h.kind, h.lease, h.result #>> '{transfers,kind}' AS sends, h.changed_at AS since FROM lease.period_history h
   WHERE h.result ? 'transfers' AND h.changed_at < statement_timestamp() - interval '6 hours'
     AND lease.transfers_left(h.kind, h.lease) = 'waiting';
COMMENT ON VIEW lease.unsent_periods IS 'The periods that were released six hours ago or earlier, and still have waiting transfers.';

CREATE OR REPLACE VIEW lease.release_problems AS
  SELECT r.kind, r.lease, r.job, coalesce('transfer_' || d.code, k.problem) AS problem, coalesce(d.since, r.ended_at) AS since
    FROM lease.releases r
    LEFT JOIN LATERAL (SELECT t.code, t.since FROM lease.dead_transfers t
                        WHERE t.kind = r.sends AND t.lease >= r.prefix AND t.lease < r.prefix_end AND t.code <> 'withheld' LIMIT 1) d ON true
   CROSS JOIN lease.transfers_left(r.kind, r.lease) l (what)
   CROSS JOIN LATERAL (SELECT CASE
           WHEN l.what = 'dead' THEN 'dead'
           WHEN (SELECT b.is_braked FROM lease.brakes b WHERE b.kind = r.sends) THEN 'braked'
           WHEN (SELECT x.is_paused FROM lease.kind x WHERE x.kind = r.sends) THEN 'paused'
           WHEN EXISTS (SELECT FROM lease.stalls s WHERE s.problem = 'no_worker' AND s.subject = r.sends) THEN 'no_worker'
           ELSE coalesce((SELECT min(o.problem) FROM lease.outbox_problems o WHERE o.subject = r.sends AND o.problem <> 'setup_differs'),
                         CASE WHEN r.ended_at < statement_timestamp() - interval '6 hours' THEN 'unsent' END) END) k (problem)
   WHERE l.what <> 'held' AND coalesce(d.code, k.problem) IS NOT NULL;
COMMENT ON VIEW lease.release_problems IS 'The released periods whose transfers do not get through, each with one cause.';

CREATE OR REPLACE VIEW lease.resolved_transfers AS
  SELECT p.kind, p.lease, p.resolved_at FROM lease.transfer_payment p WHERE p.resolved_at IS NOT NULL;
COMMENT ON VIEW lease.resolved_transfers IS 'The transfers on which an operator has given a verdict. Internal.';

-- For `leasectl outbox restored`: what is remembered of those of the items, a JSON array, that are transfers. It shows amounts,
-- so lease_reader may not call it. `state` is what the record must say: only the bank has the receipt of a payment, so that is
-- `begun`. An unknown amount is 0. An item of a bundle has the bundle's grant. `is_spent`: no request may be repeated.
DROP FUNCTION IF EXISTS lease.transfer_amounts(text, json);
CREATE FUNCTION lease.transfer_amounts(p_kind text, p_keys json)
RETURNS TABLE (lease text, amount text, is_paid_elsewhere boolean, state text, currency text, payment int, seal text,
               key_number int, is_new boolean, is_spent boolean, is_listed boolean, upheld_payments int[], last_due text, last_seal text)
LANGUAGE sql STABLE SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
  SELECT k.key, coalesce(t.amount, '0'), t.is_paid_elsewhere,
         CASE WHEN t.is_paid_elsewhere AND (t.amount IS NOT NULL AND t.state IN ('sent', 'confirmed') OR t.payment > 1) THEN 'confirmed'
              WHEN t.state IN ('sent', 'confirmed', 'undecided') THEN 'begun'
              WHEN t.state = 'new' THEN 'unsent' ELSE t.state END,
         t.currency, t.payment, p.payload ->> 'seal', t.key_number, t.state = 'new', t.state IN ('sent', 'confirmed', 'undecided'),
         l.state = 'dead' AND l.dismissed_at IS NULL AND (l.health).code IS NOT NULL, t.upheld_payments, p.payload ->> 'amount',
         (SELECT s.seal FROM lease.seals_of_transfer(k.key) s ORDER BY s.number DESC LIMIT 1)
    FROM json_array_elements_text(p_keys) k (key) CROSS JOIN lease.read_payload(p_kind, k.key) p
    LEFT JOIN lease.bundled_item b ON b.lease = k.key AND b.kind = p_kind
    JOIN lease.lease l ON l.lease = coalesce(b.bundle, k.key) AND l.kind = p_kind
   CROSS JOIN lease.read_transfer(json_populate_record(l, json_build_object('lease', k.key, 'payload', p.payload))) t
   WHERE p.payload ->> 'seal' IS NOT NULL AND p.payload ->> 'amount' IS NOT NULL
$$;

GRANT EXECUTE ON FUNCTION lease.transfers_left TO lease_coordinator, lease_reader;
GRANT EXECUTE ON FUNCTION lease.transfer_amounts TO lease_operator;
GRANT SELECT ON lease.transfers, lease.releases, lease.transfer_counts, lease.dead_transfers, lease.unsent_periods, lease.release_problems,
  lease.resolved_transfers, lease.dead_items TO lease_coordinator, lease_reader;
RESET ROLE;
