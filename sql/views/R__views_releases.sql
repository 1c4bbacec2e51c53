SET LOCAL ROLE lease_owner;

-- A release is a period whose result has `transfers`. Each transfer is an item of the kind `sends`, and its name is the
-- prefix and the payee. No view here shows a payee's amount, which is application data.
-- A held transfer gets a new item whenever its row in the outbox is forwarded. That is `held` too, unless it is put off.

CREATE OR REPLACE VIEW lease.transfers AS
  SELECT l.kind, l.lease,
         CASE WHEN l.state = 'finished' THEN 'sent'
              WHEN l.state = 'dead' AND (l.health).code IN ('withheld', 'held', 'waiting', 'sent') THEN (l.health).code
              WHEN l.state = 'cancelled' OR l.dismissed_at IS NOT NULL THEN 'dropped'
              WHEN l.state = 'dead' THEN coalesce((l.health).code, 'failed')
              WHEN l.payload ->> 'held' = 'true' AND (l.since IS NULL OR l.state = 'held') THEN 'held'
              ELSE 'waiting' END COLLATE "C" AS state,
         coalesce(l.ended_at, l.since) AS since, l.payload ->> 'amount' <> '0' AS is_owed,
         coalesce(l.payload ->> 'currency', (SELECT p.currency FROM lease.transfer_payment p WHERE p.lease = l.lease AND p.kind = l.kind)) AS currency,
         l.state AS item_state
    FROM lease.lease l WHERE l.payload ->> 'seal' IS NOT NULL AND l.payload ->> 'amount' IS NOT NULL;
COMMENT ON VIEW lease.transfers IS 'The items that releases have enqueued. Select them by kind and by a range of names.';

-- The first transfers of a release whose items have a state. With ANY, only the index lease_by_state has that order, so
-- no plan passes over the release's other items.
CREATE OR REPLACE FUNCTION lease.transfers_in(p_kind text, p_prefix text, p_state text, p_limit bigint) RETURNS SETOF lease.transfers
LANGUAGE plpgsql STABLE SECURITY DEFINER SET search_path = pg_catalog, pg_temp ROWS 10
SET plan_cache_mode = force_generic_plan SET enable_seqscan = off SET enable_sort = off SET jit = off AS $$
BEGIN
  RETURN QUERY
    SELECT * FROM lease.transfers t
     WHERE t.item_state = ANY (ARRAY[p_state]) AND t.kind = p_kind AND t.lease >= p_prefix AND t.lease < left(p_prefix, -1) || '0'
       AND (t.is_owed OR p_state <> 'finished')
     ORDER BY t.item_state, t.kind, t.lease LIMIT p_limit;
END
$$;

-- From the last result of each, so that a period which is being released again still shows its transfers.
CREATE OR REPLACE VIEW lease.releases AS
  SELECT h.kind, h.lease, h.job, a.transfers ->> 'kind' COLLATE "C" AS sends, a.transfers ->> 'prefix' COLLATE "C" AS prefix,
         (left(a.transfers ->> 'prefix', -1) || '0') COLLATE "C" AS prefix_end,   -- the character after the slash
         (a.transfers ->> 'count')::bigint AS released, a.transfers ->> 'last' COLLATE "C" AS last, a.began_at, a.ended_at,
         EXISTS (SELECT FROM lease.period_attempt x WHERE x.lease = h.lease AND x.kind = h.kind AND x.began_at < k.kept_from) AS may_be_purged, a.amount
    FROM lease.period_history h
   CROSS JOIN LATERAL (SELECT x.result -> 'transfers' AS transfers, x.began_at, x.ended_at,
                              coalesce(x.result #>> '{totals,amount}', (SELECT string_agg(t.value || ' ' || t.key, ', ' ORDER BY t.key)
                                                                          FROM jsonb_each_text(x.result -> 'totals') t)) AS amount
                         FROM lease.period_attempt x
                        WHERE x.lease = h.lease AND x.kind = h.kind AND x.result IS NOT NULL ORDER BY x.number DESC LIMIT 1) a
    LEFT JOIN lease.kinds k ON k.kind = a.transfers ->> 'kind'
   WHERE a.transfers IS NOT NULL;
COMMENT ON VIEW lease.releases IS 'The periods that have released transfers, and where their items are.';

-- The names of a job's last released periods. The kind may be NULL. A sort would read the job's whole history.
CREATE OR REPLACE FUNCTION lease.latest_releases(p_kind text, p_job text, p_limit bigint) RETURNS text[]
LANGUAGE plpgsql STABLE SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET enable_sort = off SET jit = off AS $$
BEGIN
  RETURN ARRAY(SELECT DISTINCT a.lease FROM lease.period_attempt a
                WHERE a.lease > p_job || '/' AND a.lease < p_job || '0' AND a.kind = coalesce(p_kind, a.kind) AND a.result ? 'transfers'
                ORDER BY a.lease DESC LIMIT p_limit);
END
$$;

-- The outbox is forwarded in order, so no transfer of a release is left there once the last has arrived.
CREATE OR REPLACE FUNCTION lease.awaits_last_transfer(p_kind text, p_lease text) RETURNS boolean
LANGUAGE plpgsql STABLE SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET enable_seqscan = off SET jit = off AS $$
DECLARE
  r lease.releases;
BEGIN
  IF NOT EXISTS (SELECT FROM lease.arriving_release a WHERE a.lease = p_lease AND a.kind = p_kind AND a.count_at IS NULL) THEN
    RETURN false;
  END IF;
  SELECT * INTO r FROM lease.releases x WHERE x.lease = p_lease AND x.kind = p_kind;
  RETURN r.last IS NOT NULL
     AND NOT EXISTS (SELECT FROM lease.bundled_item b WHERE b.lease = r.prefix || r.last AND b.kind = r.sends)
     AND NOT EXISTS (SELECT FROM lease.lease l WHERE l.lease = r.prefix || r.last AND l.kind = r.sends
                                                 AND (l.ended_at IS NULL OR l.ended_at >= r.began_at OR l.state <> 'finished'));
END
$$;

-- The columns are those of the index period_attempt_by_prefix.
CREATE OR REPLACE VIEW lease.release_prefixes AS
  SELECT a.kind, a.lease, left(a.result #>> '{transfers,kind}', 40) COLLATE "C" AS sends,
         left(a.result #>> '{transfers,prefix}', 400) COLLATE "C" AS prefix
    FROM lease.period_attempt a WHERE a.result ? 'transfers';
COMMENT ON VIEW lease.release_prefixes IS 'Leads from the name of a transfer to its release. Internal.';

-- The releases that may have transfers left, some more than once. A stored flag would be wrong after a late return. So it
-- goes from an open item to its release, and from there to the first open item of a later release.
CREATE OR REPLACE FUNCTION lease.find_open_releases() RETURNS TABLE (kind text, lease text)
LANGUAGE plpgsql STABLE SECURITY DEFINER SET search_path = pg_catalog, pg_temp ROWS 2
SET plan_cache_mode = force_generic_plan SET enable_seqscan = off SET enable_sort = off SET jit = off AS $$
DECLARE
  v_sends text COLLATE "C";
  v_from text COLLATE "C";
  v_item text COLLATE "C";
BEGIN
  RETURN QUERY SELECT a.kind, a.lease FROM lease.arriving_release a WHERE a.count_at IS NULL;
  FOR v_sends IN SELECT k.kind FROM lease.kind k WHERE k.mode = 'pool' LOOP
    v_item := '';
    LOOP
      v_from := (SELECT p.prefix FROM lease.release_prefixes p WHERE p.sends = v_sends AND p.prefix > v_item ORDER BY p.prefix LIMIT 1);
      EXIT WHEN v_from IS NULL;
      v_item := least(
        (SELECT l.lease FROM lease.lease l WHERE l.state = 'ready' AND l.kind = v_sends AND l.lease >= v_from ORDER BY l.lease LIMIT 1),
        (SELECT l.lease FROM lease.lease l WHERE l.state = 'held' AND l.kind = v_sends AND l.lease >= v_from ORDER BY l.lease LIMIT 1),
        (SELECT l.lease FROM lease.lease l WHERE l.state = 'dead' AND l.kind = v_sends AND l.lease >= v_from
            AND (l.dismissed_at IS NULL OR (l.health).code IN ('withheld', 'held', 'waiting')) ORDER BY l.lease LIMIT 1));
      EXIT WHEN v_item IS NULL;
      v_from := (SELECT p.prefix FROM lease.release_prefixes p WHERE p.sends = v_sends AND p.prefix <= v_item ORDER BY p.prefix DESC LIMIT 1);
      RETURN QUERY SELECT p.kind, p.lease FROM lease.release_prefixes p WHERE p.sends = v_sends AND p.prefix = v_from;
    END LOOP;
  END LOOP;
END
$$;

-- 'waiting' while a transfer is in the outbox, in progress or withheld; 'dead' if some for an operator are left; 'held'; or NULL.
-- It reads a few index entries, and the held ones.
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
  IF lease.awaits_last_transfer(p_kind, p_lease) THEN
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

CREATE OR REPLACE VIEW lease.open_releases AS
  SELECT r.*, l.what
    FROM (SELECT DISTINCT kind, lease FROM lease.find_open_releases()) o, lease.transfers_left(o.kind, o.lease) l (what),
         LATERAL (SELECT * FROM lease.releases x WHERE x.lease = o.lease AND x.kind = o.kind LIMIT 1) r
   WHERE l.what IS NOT NULL;
COMMENT ON VIEW lease.open_releases IS 'The released periods that have transfers left, and what lease.transfers_left says of each. Internal.';

-- Once all transfers of a release have arrived, those that have no unfinished item are sent, because only finished items are
-- purged. Until then, a transfer without an item is still in the outbox, or was purged before it could be counted.
-- While the last is awaited, what an earlier release has sent does not count, because a redo may have replaced that payee.
CREATE OR REPLACE VIEW lease.transfer_counts AS
  SELECT r.kind, r.lease, r.job, r.released, n.waiting + CASE a.absent_are WHEN 'waiting' THEN n.absent ELSE 0 END AS waiting,
         n.sent + CASE a.absent_are WHEN 'sent' THEN n.absent ELSE 0 END AS sent,
         n.refused, n.undecided, 0::bigint AS differs,   -- The coordinators of 0.9.0 select this during a rolling upgrade.
         n.failed, n.dropped, CASE a.absent_are WHEN 'purged' THEN n.absent ELSE 0 END AS purged,
         n.withheld, n.returned, n.held
    FROM lease.releases r CROSS JOIN LATERAL (
      SELECT coalesce((SELECT CASE WHEN r.may_be_purged AND NOT lease.awaits_last_transfer(x.kind, x.lease) THEN 'purged' ELSE 'waiting' END
                         FROM lease.arriving_release x WHERE x.lease = r.lease AND x.kind = r.kind), 'sent'),
             lease.awaits_last_transfer(r.kind, r.lease) OFFSET 0) a (absent_are, is_last_awaited)
   CROSS JOIN LATERAL (
      SELECT greatest(r.released - count(*) FILTER (WHERE t.is_owed), 0) AS absent,
             count(*) FILTER (WHERE t.state = 'waiting' AND t.is_owed) AS waiting,
             count(*) FILTER (WHERE t.state = 'sent' AND t.is_owed) AS sent, count(*) FILTER (WHERE t.state = 'refused') AS refused,
             count(*) FILTER (WHERE t.state = 'undecided') AS undecided,
             count(*) FILTER (WHERE t.state = 'failed') AS failed, count(*) FILTER (WHERE t.state = 'dropped') AS dropped,
             count(*) FILTER (WHERE t.state = 'withheld' AND t.is_owed) AS withheld,
             count(*) FILTER (WHERE t.state = 'returned') AS returned, count(*) FILTER (WHERE t.state = 'held') AS held
        FROM unnest('{ready,held,dead,cancelled}'::text[] || CASE WHEN a.absent_are <> 'sent' THEN '{finished}'::text[] END) s (state),
             lease.transfers_in(r.sends, r.prefix, s.state, NULL) t
       WHERE NOT (a.is_last_awaited AND t.state = 'sent' AND t.since < r.began_at)) n;
COMMENT ON VIEW lease.transfer_counts IS 'How the transfers of each released period stand.';

CREATE OR REPLACE VIEW lease.dead_transfers AS
  SELECT l.kind, l.lease, (l.health).code, l.ended_at AS since,
         (SELECT p.payment - 1 FROM lease.transfer_payment p WHERE p.lease = l.lease AND p.kind = l.kind AND p.is_disputed) AS disputed_payment,
         -- A transfer from release 0.7.0 or earlier has no stored amount, so only its reason is certain.
         CASE WHEN coalesce((SELECT p.amount FROM lease.transfer_payment p WHERE p.lease = l.lease AND p.kind = l.kind), l.payload ->> 'amount') LIKE '-%'
              THEN (SELECT lease.finding_in(e.error) = 'amount_negative' FROM lease.errors e
                     WHERE e.lease = l.lease AND e.kind = l.kind ORDER BY e.number DESC LIMIT 1) END IS TRUE AS is_negative,
         (SELECT p.is_stopped FROM lease.transfer_payment p WHERE p.lease = l.lease AND p.kind = l.kind) IS TRUE AS is_stopped,
         (SELECT lease.finding_in(e.error) FROM lease.errors e
           WHERE e.lease = l.lease AND e.kind = l.kind ORDER BY e.number DESC LIMIT 1) AS finding
    FROM lease.lease l
   WHERE l.state = 'dead' AND l.dismissed_at IS NULL AND (l.health).code IS NOT NULL;
COMMENT ON VIEW lease.dead_transfers IS 'The transfers that wait for an operator: refused, returned or undecided.';

-- It has its own condition, because a join with dead_transfers is quadratic until the statistics show a burst of failures.
CREATE OR REPLACE VIEW lease.dead_items AS
  SELECT l.kind, l.lease, l.ended_at
    FROM lease.lease l
   WHERE l.state = 'dead' AND l.dismissed_at IS NULL AND (l.health).code IS NULL;
COMMENT ON VIEW lease.dead_items IS 'The dead items that wait for an operator, except those of lease.dead_transfers.';

CREATE OR REPLACE VIEW lease.unsent_periods AS
  SELECT h.kind, h.lease, h.result #>> '{transfers,kind}' AS sends, h.changed_at AS since
    FROM lease.open_releases r, LATERAL (SELECT * FROM lease.period_history x WHERE x.lease = r.lease AND x.kind = r.kind LIMIT 1) h
   WHERE r.what = 'waiting' AND h.result ? 'transfers' AND h.changed_at < statement_timestamp() - interval '6 hours';
COMMENT ON VIEW lease.unsent_periods IS 'The periods that were released six hours ago or earlier, and still have waiting transfers.';

CREATE OR REPLACE VIEW lease.release_problems AS
  SELECT r.kind, r.lease, r.job, coalesce('transfer_' || d.code, k.problem) AS problem, coalesce(d.since, r.ended_at) AS since
    FROM lease.open_releases r
    LEFT JOIN LATERAL (SELECT t.code, t.since FROM lease.dead_transfers t
                        WHERE t.kind = r.sends AND t.lease >= r.prefix AND t.lease < r.prefix_end AND t.code <> 'withheld' LIMIT 1) d ON true
   CROSS JOIN LATERAL (SELECT CASE
           WHEN r.what = 'dead' THEN 'dead'
           WHEN (SELECT b.is_braked FROM lease.brakes b WHERE b.kind = r.sends) THEN 'braked'
           WHEN (SELECT x.is_paused FROM lease.kind x WHERE x.kind = r.sends) THEN 'paused'
           WHEN EXISTS (SELECT FROM lease.stalls s WHERE s.problem = 'no_worker' AND s.subject = r.sends) THEN 'no_worker'
           ELSE coalesce((SELECT min(o.problem) FROM lease.outbox_problems o WHERE o.subject = r.sends AND o.problem <> 'setup_differs'),
                         CASE WHEN r.ended_at < statement_timestamp() - interval '6 hours' THEN 'unsent' END) END) k (problem)
   WHERE r.what <> 'held' AND coalesce(d.code, k.problem) IS NOT NULL;
COMMENT ON VIEW lease.release_problems IS 'The released periods whose transfers do not get through, each with one cause.';

CREATE OR REPLACE VIEW lease.resolved_transfers AS
  SELECT p.kind, p.lease, p.resolved_at FROM lease.transfer_payment p WHERE p.resolved_at IS NOT NULL;
COMMENT ON VIEW lease.resolved_transfers IS 'The transfers on which an operator has given a verdict. Internal.';

-- For `leasectl outbox restored`: what is remembered of those of the items, a JSON array, that are transfers. It shows amounts,
-- so lease_reader may not call it. `state` is what the record must say: only the bank has the receipt of a payment, so that is
-- `begun`. An unknown amount is 0. An item of a bundle has the bundle's grant. `is_spent`: no request may be repeated.
-- The restore dismisses an item that `is_listed`, and requests it again. It requests none that `is_new`, so that one must stay listed.
DROP FUNCTION IF EXISTS lease.transfer_amounts(text, json);
CREATE FUNCTION lease.transfer_amounts(p_kind text, p_keys json)
RETURNS TABLE (lease text, amount text, is_paid_elsewhere boolean, state text, currency text, payment int,
               key_number int, is_new boolean, is_spent boolean, is_listed boolean, upheld_payments int[], is_sent boolean,
               is_stopped boolean, has_open_notice boolean)
LANGUAGE sql STABLE SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
  SELECT k.key, coalesce(t.amount, '0'), t.is_paid_elsewhere,
         CASE WHEN t.is_paid_elsewhere AND (t.amount IS NOT NULL AND t.state IN ('sent', 'confirmed') OR t.payment > 1) THEN 'confirmed'
              WHEN t.state IN ('sent', 'confirmed', 'undecided') THEN 'begun'
              WHEN t.state = 'new' THEN 'unsent' ELSE t.state END,
         t.currency, t.payment, t.key_number, t.state = 'new', t.state IN ('sent', 'confirmed', 'undecided'),
         l.state = 'dead' AND l.dismissed_at IS NULL AND (l.health).code IS NOT NULL AND t.state <> 'new', t.upheld_payments,
         t.state IN ('sent', 'confirmed'), t.is_stopped,
         (l.state NOT IN ('finished', 'dead') AND l.payload ->> 'noticed' = t.payment::text) IS TRUE
    FROM json_array_elements_text(p_keys) k (key)
    LEFT JOIN LATERAL (SELECT x.bundle FROM lease.bundled_item x WHERE x.lease = k.key AND x.kind = p_kind LIMIT 1) b ON true
   CROSS JOIN LATERAL (SELECT CASE WHEN b.bundle IS NULL THEN x ELSE json_populate_record(x, json_build_object(
                                'lease', k.key, 'payload', (SELECT r.payload FROM lease.read_payload(p_kind, k.key) r LIMIT 1))) END
                         FROM lease.lease x WHERE x.lease = coalesce(b.bundle, k.key) AND x.kind = p_kind LIMIT 1) i (item)
   CROSS JOIN LATERAL (SELECT (i.item).*) l
   CROSS JOIN lease.read_transfer(i.item) t
   WHERE l.payload ->> 'seal' IS NOT NULL AND l.payload ->> 'amount' IS NOT NULL
$$;

GRANT EXECUTE ON FUNCTION lease.transfers_in, lease.awaits_last_transfer, lease.find_open_releases, lease.transfers_left,
  lease.latest_releases TO lease_coordinator, lease_reader;
GRANT EXECUTE ON FUNCTION lease.transfer_amounts TO lease_operator;
GRANT SELECT ON lease.transfers, lease.releases, lease.transfer_counts, lease.dead_transfers, lease.unsent_periods, lease.release_problems,
  lease.resolved_transfers, lease.dead_items, lease.release_prefixes, lease.open_releases TO lease_coordinator, lease_reader;
RESET ROLE;
