SET LOCAL ROLE lease_owner;

-- What people and programs may read. The coordinator's role and the reader's role see these and no table.

CREATE OR REPLACE VIEW lease.kinds AS
  SELECT kind, mode, ttl_ms, ttl_max_ms, attempts_max, backoff_base_ms, backoff_max_ms, keep_final, summary, covers, finish_after, by_operators, require_guarded,
         is_paused, bundle_max, max_held, capped_after, rerun IS TRUE AS rerun, rate, budget, budget_ms,
         coalesce(brake_after, CASE WHEN bundle_max IS NULL THEN 0 ELSE 10 END) AS brake_after, outbox_of, pause_cause,
         greatest(statement_timestamp() - keep_final, (SELECT p.ended_at FROM lease.purged_generation p WHERE p.kind = k.kind)) AS kept_from,
         CASE WHEN rate IS NOT NULL THEN rate_per_minute END AS rate_per_minute, overdue_after_ms
    FROM lease.kind k;

CREATE OR REPLACE VIEW lease.brakes AS
  SELECT b.kind, b.failures, b.braked_at, CASE WHEN b.braked_at IS NOT NULL THEN b.probe_at END AS probe_at, b.is_spent AS is_over_budget,
         b.braked_at IS NOT NULL AND EXISTS (SELECT FROM lease.lease l WHERE l.state IN ('ready', 'held') AND l.kind = b.kind) AS is_braked
    FROM lease.brake b JOIN lease.kind k USING (kind) WHERE k.mode = 'pool';
GRANT SELECT ON lease.brakes TO lease_coordinator, lease_reader;

CREATE OR REPLACE VIEW lease.outcomes AS
  SELECT precedence, outcome, is_refusal, meaning FROM lease.outcome;

CREATE OR REPLACE VIEW lease.transitions AS
  SELECT t.mode, t.condition, t.command, t.fits, t.outcome, t.next_condition
    FROM lease.transition t JOIN lease.condition c USING (condition) JOIN lease.command k USING (command)
   ORDER BY t.mode DESC, k.no, c.no, t.fits;

CREATE OR REPLACE VIEW lease.steps AS
  SELECT kind, step, after FROM lease.step;

-- condition says what the next command will meet, by the clock of now; state what was last written. check_at: when the reaper looks at it next.
-- (The clock is the statement's: a view with one that moves could not be searched by index.) guarded: some of its resources are rows of guarded tables.
CREATE OR REPLACE VIEW lease.leases AS
  SELECT l.kind, l.lease, l.state,
         CASE WHEN l.state <> 'held' THEN l.state
              WHEN l.lease_until IS NULL THEN 'unfenced'
              WHEN l.lease_until <= statement_timestamp() THEN 'lapsed'
              WHEN l.claim_id IS NULL THEN 'unfenced'
              WHEN l.covering IS NOT NULL THEN 'covering'
              ELSE 'held' END AS condition,
         l.holder, l.claim_id, l.fence, l.since, l.lease_until,
         floor(extract(epoch FROM l.lease_until - statement_timestamp()) * 1000)::bigint AS remaining_ms,
         l.attempt, l.step, coalesce(l.covered, 0) AS resources_covered, l.ready_at, l.overtaken, l.ended_at, l.check_at, l.guarded,
         coalesce(l.generation, 1) AS generation, l.items, l.dismissed_at,
         (l.state = 'dead' AND (l.health).code IN ('withheld', 'held', 'waiting')) IS TRUE AS is_resting   -- a transfer that goes on by itself
    FROM lease.lease l;

-- Items that are or were in a bundle. bundle and state are NULL once an item has its own lease.
CREATE OR REPLACE VIEW lease.bundled_items AS
  SELECT b.kind, b.lease, b.bundle, l.state, b.earlier AS earlier_bundles
    FROM lease.bundled_item b   -- by key: for a kind that the statistics lack, a join would be quadratic
    LEFT JOIN LATERAL (SELECT x.state FROM lease.lease x WHERE x.kind = b.kind AND x.lease = b.bundle LIMIT 1) l ON true;
GRANT SELECT ON lease.bundled_items TO lease_coordinator, lease_reader;

CREATE OR REPLACE VIEW lease.resources AS
  SELECT r.resource, r.fence, l.kind, l.lease, l.condition, l.holder, l.lease_until, l.remaining_ms,
         coalesce(l.condition IN ('held', 'covering', 'unfenced'), false) AS is_taken
    FROM lease.resource r LEFT JOIN lease.leases l ON l.fence = r.fence;

-- Subqueries unpack the envelope. Unlike a join, they cost nothing in a query that does not use these columns, such as max(number).
CREATE OR REPLACE VIEW lease.timeline AS
  SELECT number, at, event, kind, subject, command,
         CASE WHEN envelope_ahead IS NULL THEN source ELSE (SELECT e.source FROM lease.journal e WHERE e.number = j.number + j.envelope_ahead) END AS source,
         CASE WHEN envelope_ahead IS NULL THEN message_id ELSE (SELECT e.message_id FROM lease.journal e WHERE e.number = j.number + j.envelope_ahead) END AS message_id,
         CASE WHEN envelope_ahead IS NULL THEN traceparent ELSE (SELECT e.traceparent FROM lease.journal e WHERE e.number = j.number + j.envelope_ahead) END AS traceparent,
         CASE WHEN envelope_ahead IS NULL THEN origin_topic ELSE (SELECT e.origin_topic FROM lease.journal e WHERE e.number = j.number + j.envelope_ahead) END AS origin_topic,
         origin_partition, origin_offset,
         CASE WHEN envelope_ahead IS NULL THEN holder ELSE (SELECT e.holder FROM lease.journal e WHERE e.number = j.number + j.envelope_ahead) END AS holder,
         claim_id, fence, since, lease_until, min_fence, state, attempt, step, amount, refresh, reason, field, blocker, original,
         changes_lease, is_grant, previous_number, CASE WHEN basis ? 'basis' THEN basis END AS basis,
         CASE WHEN command IN ('resolve', 'cancel', 'retry', 'pause', 'resume', 'dismiss', 'retire') OR event IN ('imported', 'topic_accepted', 'excepted', 'exception_ended') THEN payload::jsonb
              WHEN is_grant AND kind IN (SELECT k.kind FROM lease.kind k WHERE k.by_operators)
              THEN jsonb_build_object('actor', holder, 'reason', payload::json ->> 'reason') END AS operator,
         coalesce(generation, 1) AS generation,
         CASE WHEN amount IS NULL OR NOT starts_with(subject, '~bundle/') THEN NULL
              WHEN is_grant THEN ARRAY(SELECT json_array_elements(payload::json -> 'items') ->> 'lease')
              WHEN event = 'finished' THEN ARRAY(SELECT json_array_elements_text(payload::json -> 'finished')) END AS bundled_items
    FROM lease.journal j;

-- The timeline by lease, with the events of an item's bundles that apply to the item. A bundle's finish applies only to the items
-- that succeeded, and its cancellation to none.
CREATE OR REPLACE VIEW lease.item_timeline AS
  SELECT t.subject AS lease, t.* FROM lease.timeline t
  UNION ALL
  SELECT b.lease, t.*
    FROM lease.bundled_item b JOIN lease.timeline t ON t.kind = b.kind AND t.subject = ANY (b.bundle || b.earlier)
   WHERE CASE t.event WHEN 'finished' THEN b.lease = ANY (t.bundled_items)
                      ELSE t.event IN ('requested', 'granted', 'renewed', 'released', 'lapsed', 'failed') END;
GRANT SELECT ON lease.item_timeline TO lease_coordinator, lease_reader;

-- What people must look at. unfenced: in progress under no grant, without an expiry; nothing happens to it by itself. extended: likewise, until
-- lease_until. lapsed: a run whose holder fell silent; nobody has gone on with it.
CREATE OR REPLACE VIEW lease.open_cases AS
  SELECT l.kind, l.lease,
         CASE WHEN l.condition <> 'unfenced' THEN 'lapsed' WHEN l.lease_until IS NULL THEN 'unfenced' ELSE 'extended' END AS what,
         l.holder, l.since AS claimed_at, l.fence, l.claim_id, l.lease_until, l.remaining_ms, l.attempt, l.step, l.state
    FROM (SELECT c.*      -- by the index lease_case, whose words these are
            FROM lease.leases c WHERE c.state = 'held' AND (c.claim_id IS NULL OR c.check_at IS NULL) OR c.state = 'free' AND c.claim_id IS NOT NULL
          UNION ALL
          SELECT c.*      -- past their expiry, and not turned over yet
            FROM lease.leases c WHERE c.state = 'held' AND c.claim_id IS NOT NULL AND c.check_at <= statement_timestamp()) l
    JOIN lease.kind k ON k.kind = l.kind
   WHERE l.condition = 'unfenced' OR k.mode = 'run' AND NOT k.by_operators AND (l.condition = 'lapsed' OR l.state = 'free');

-- Grants that are still renewed after their kind's overdue_after_ms, as that of a script which hangs. A hold is never renewed.
-- A job's period is left out, because its client stops renewing when its chunks stop, and its calendar says when it is late.
CREATE OR REPLACE VIEW lease.overdue_grants AS
  SELECT l.kind, l.lease, k.mode, l.holder, l.fence, l.since, k.overdue_after_ms
    FROM lease.kind k JOIN lease.lease l ON l.state = 'held' AND l.kind = k.kind
   WHERE k.overdue_after_ms > 0 AND l.since < statement_timestamp() - k.overdue_after_ms * interval '1 ms'
     AND l.claim_id IS NOT NULL AND l.lease_until > greatest(statement_timestamp(), l.since + l.ttl_ms * interval '1 ms')
     AND (l.health).job IS NULL;
COMMENT ON VIEW lease.overdue_grants IS 'Runs and items that have been held for longer than is normal for their kind.';
GRANT SELECT ON lease.overdue_grants TO lease_coordinator, lease_reader;

-- The open cases with what is known of them. renewed_at: by a command of its own; a renewal of many at once leaves no row. last_*: the newest row that the
-- journal still has. file_id: the file that lease-worker would delete. path: as an imported table had it; no worker reads it.
CREATE OR REPLACE VIEW lease.cases AS
  SELECT l.kind, l.lease, l.what, l.holder, l.claimed_at, l.fence, l.claim_id, l.lease_until, l.remaining_ms, l.attempt, l.step,
         (SELECT j.at FROM lease.journal j
           WHERE j.subject = l.lease AND j.kind = l.kind AND j.event = 'renewed' ORDER BY j.number DESC LIMIT 1) AS renewed_at,
         j.number AS last_number, j.at AS last_at, j.event AS last_event, j.command AS last_command, j.reason AS last_reason,
         CASE WHEN j.command = 'resolve' OR j.event = 'imported' THEN j.operator END AS last_operator,
         j.source AS last_source, j.message_id AS last_message_id,
         j.origin_topic AS last_topic, j.origin_partition AS last_partition, j.origin_offset AS last_offset,
         j.number <= coalesce((SELECT p.published FROM lease.relay_progress p ORDER BY p.no DESC LIMIT 1), 0) AS is_published,
         (SELECT x.payload ->> 'path' FROM lease.lease x WHERE x.kind = l.kind AND x.lease = l.lease) AS path,
         (SELECT coalesce(x.payload ->> 'file', x.lease) FROM lease.lease x WHERE x.kind = l.kind AND x.lease = l.lease AND x.kind = 'cleanup') AS file_id
    FROM lease.open_cases l
    LEFT JOIN LATERAL (SELECT * FROM lease.timeline j WHERE j.subject = l.lease AND j.kind = l.kind
                          AND (j.event, j.reason) IS DISTINCT FROM ('restated', 'rebuilt') ORDER BY j.number DESC LIMIT 1) j ON true;

-- state: open until an operator replayed or dropped it; the last one who did so, why and when. acts: how often somebody did, which lease.act_on_letter compares.
-- cut_from_bytes: how large the record was of which only the beginnings were kept; null: all of it is there.
CREATE OR REPLACE VIEW lease.dead_letters AS
  SELECT j.number, j.at, j.reason, j.field AS detail, j.origin_topic, j.origin_partition, j.origin_offset,
         octet_length(j.raw_key) AS key_bytes, octet_length(j.raw_value) AS value_bytes, octet_length(j.raw_headers) AS headers_bytes,
         coalesce(a.state, 'open') AS state, a.actor, a.why, a.at AS acted_at, coalesce(a.turn, 0) AS acts, j.amount AS cut_from_bytes
    FROM lease.journal j
    LEFT JOIN LATERAL (SELECT * FROM lease.letter_act x WHERE x.number = j.number ORDER BY x.turn DESC LIMIT 1) a ON true
   WHERE j.event = 'dead_letter';

CREATE OR REPLACE VIEW lease.demands AS
  SELECT kind, worker, credit_total, granted_total, credit_total - granted_total AS credit_open,
         credit_total > granted_total AND open_until >= clock_timestamp() AS is_open, refresh, ttl_ms, open_until, ticket
    FROM lease.demand;

-- after_number: what the journal has of a partition up to that number is of an older topic of the same name. last_*: the last record that was consumed, by which
-- a log is known again.
CREATE OR REPLACE VIEW lease.partitions AS
  SELECT p.topic, p.partition, p.epoch, p.owner, p.taken_at, p.partitions, c.next_offset, p.after_number, c.last_offset, c.last_timestamp, c.last_checksum
    FROM lease.partition p
    LEFT JOIN LATERAL (SELECT * FROM lease.consumed c WHERE c.topic = p.topic AND c.partition = p.partition ORDER BY c.next_offset DESC LIMIT 1) c ON true;

CREATE OR REPLACE VIEW lease.relay_status AS
  SELECT r.epoch, r.owner, r.taken_at, coalesce(p.published, 0) AS published, coalesce(j.number, 0) AS journal_number,
         (SELECT count(*) FROM lease.journal u WHERE u.number > coalesce(p.published, 0)) AS unpublished,
         (SELECT u.at FROM lease.journal u WHERE u.number > coalesce(p.published, 0) ORDER BY u.number LIMIT 1) AS oldest_unpublished_at
    FROM (SELECT * FROM lease.relay ORDER BY epoch DESC LIMIT 1) r
    FULL JOIN (SELECT published FROM lease.relay_progress ORDER BY no DESC LIMIT 1) p ON true
    FULL JOIN (SELECT number FROM lease.journal ORDER BY number DESC LIMIT 1) j ON true;

CREATE OR REPLACE VIEW lease.settings AS
  SELECT schema_version, dedup_slot, dedup_switched_at, dedup_window, journal_rows, journal_keep, demand_keep, clock_back_max, fence_keep, expire_state, oldest_program,
         stall_after FROM lease.setting;

CREATE OR REPLACE VIEW lease.server_identity AS
  SELECT system_identifier, timeline, jumped_at FROM lease.identity;

CREATE OR REPLACE VIEW lease.line AS
  SELECT row_number() OVER (ORDER BY ticket) AS place, kind, lease, holder, cardinality(resources) AS resources, asked_at, open_until, refresh,
         (SELECT l.kind || '/' || l.lease FROM lease.lease l WHERE l.fence = w.blocked_by) AS held_by,
         (SELECT x.kind || '/' || x.lease FROM lease.waiter x WHERE x.ticket = w.behind) AS behind, retry_at, tries,
         w.resources || ARRAY(SELECT t || '/*' FROM unnest(w.tables) t) AS names, since, waits_for_room
    FROM lease.waiter w WHERE open_until >= clock_timestamp();
COMMENT ON VIEW lease.line IS 'Queued starts in serving order; held_by and behind show what blocked the last attempt.';

CREATE OR REPLACE VIEW lease.parked_edits AS
  SELECT no, type, id, editor, old, new, source, message_id, asked_at, expires_at, tries, retry_at,
         (SELECT l.kind || '/' || l.lease FROM lease.lease l WHERE l.fence = e.blocked_by) AS held_by
    FROM lease.parked_edit e;
COMMENT ON VIEW lease.parked_edits IS 'Edits parked until a lease ends; those of one row are applied in order of the column no.';

CREATE OR REPLACE VIEW lease.guard_exceptions AS
  SELECT no, type, ids, login, why, valid_until, granted_by, granted_at, ended_by, ended_at, ended_at IS NULL AND valid_until > clock_timestamp() AS is_valid
    FROM lease.guard_exception;
COMMENT ON VIEW lease.guard_exceptions IS 'Exceptions that allow, or allowed, edits of guarded rows under live leases.';

GRANT SELECT ON lease.kinds, lease.outcomes, lease.transitions, lease.steps, lease.leases, lease.resources, lease.timeline, lease.open_cases, lease.cases, lease.dead_letters,
  lease.demands, lease.line, lease.parked_edits, lease.guard_exceptions, lease.partitions, lease.relay_status, lease.settings, lease.server_identity TO lease_coordinator, lease_reader;
GRANT SELECT ON lease.dead_letters TO lease_operator;   -- who acts on them
RESET ROLE;
