SET LOCAL ROLE lease_owner;

-- What the guard asks about runs, answered from the coordinator's tables. sql/standalone/host.sql answers from pins.

-- obstacle: why the grant's results must not be committed, apart from its expiry and from edits.
CREATE OR REPLACE VIEW lease.guard_run AS
  SELECT l.fence, l.claim_id, l.kind, l.lease, l.holder, l.state, l.since, l.lease_until, l.guarded_types AS types,
         CASE WHEN l.state = 'free' AND l.claim_id IS NOT NULL THEN 'expired'
              WHEN l.state <> 'held' THEN 'ended'
              WHEN l.covering IS NOT NULL THEN 'incomplete' END AS obstacle
    FROM lease.lease l;

-- For clients, which pin nothing here but call lease_guard.verify.
CREATE OR REPLACE VIEW lease_guard.types AS SELECT g.type, false AS needs_pin FROM lease.guarded g;
GRANT USAGE ON SCHEMA lease_guard TO PUBLIC;
GRANT SELECT ON lease_guard.types TO PUBLIC;

-- A start names no schema, so here a type has one table, and is the key of its guard.
CREATE OR REPLACE FUNCTION lease.key_for(p_table regclass, p_type text) RETURNS text LANGUAGE sql AS 'SELECT p_type';

CREATE OR REPLACE FUNCTION lease.find_guard(p_name text, OUT key text, OUT cause text)
LANGUAGE sql STABLE AS $$
  SELECT min(g.type), format('no table is guarded as %s', coalesce(p_name, 'NULL')) FROM lease.guarded g WHERE g.type = p_name
$$;

-- A migration that is repeated after its tables were dropped finds its own registration.
CREATE OR REPLACE FUNCTION lease.forget_dropped(p_type text) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  PERFORM lease.unguard_table(g.type) FROM lease.guarded g
    WHERE g.type = p_type AND NOT EXISTS (SELECT FROM pg_class c WHERE c.oid = g.relation);
END
$$;

-- IS TRUE keeps the planner from scanning an index on the state.
CREATE OR REPLACE FUNCTION lease.can_finish(p_state text, p_claim_id uuid, p_is_overtaken boolean) RETURNS boolean
LANGUAGE sql IMMUTABLE AS $$
  SELECT (p_state = 'held' OR p_state IN ('free', 'ready') AND p_claim_id IS NOT NULL AND NOT p_is_overtaken) IS TRUE
$$;

-- Whether this session writes for the lease's holder: it presents fence and claim id in the settings lease.fence and lease.claim_id
-- (SET LOCAL), under a login that was granted lease_holder. Neither number is a secret; the role is what counts.
CREATE OR REPLACE FUNCTION lease.is_presented(p_fence bigint, p_claim_id uuid) RETURNS boolean
LANGUAGE sql STABLE AS $$
  SELECT coalesce(current_setting('lease.fence', true) = p_fence::text AND lower(current_setting('lease.claim_id', true)) = p_claim_id::text, false)
     AND pg_has_role(session_user, 'lease_holder', 'MEMBER')
$$;

-- Whether an open transaction has written to a fenced table under the fence. If not, none can before the caller commits.
CREATE OR REPLACE FUNCTION lease.is_writing_output(p_fence bigint) RETURNS boolean
LANGUAGE plpgsql AS $$
BEGIN
  RETURN CASE WHEN EXISTS (SELECT FROM lease.fenced_table) THEN NOT pg_try_advisory_xact_lock(lease.verify_lock(p_fence))
              ELSE false END;
END
$$;

-- Overlapping transactions could starve a queued start over the whole table. While only they are in its way, later
-- ones are refused. Parked edits keep their turn.
CREATE OR REPLACE FUNCTION lease.yield_to_queued_start(p_type text) RETURNS void
LANGUAGE plpgsql AS $$
DECLARE
  queued record;
BEGIN
  SELECT w.kind, w.lease INTO queued FROM lease.waiting_for f JOIN lease.waiter w USING (ticket)
   WHERE f.resource = p_type || '/*' AND p_type <> ALL (w.tables) AND w.blocked_by IS NULL AND w.behind IS NULL
     AND w.since < transaction_timestamp() AND w.open_until >= clock_timestamp();
  IF FOUND AND coalesce(current_setting('lease.stamping', true), '') = '' THEN
    RAISE EXCEPTION 'no % can be changed while % % is starting over the whole table', p_type, queued.kind, queued.lease
      USING ERRCODE = 'LE010', HINT = 'It waits for older transactions to end. More: leasectl line';
  END IF;
END
$$;

-- Explains an error from a guarded table, for people. It names the triggers whose functions the context mentions.
CREATE OR REPLACE FUNCTION lease.describe_table_error(p_rows lease.named_rows[], p_code text, p_message text,
  p_context text)
RETURNS text LANGUAGE sql STABLE AS $$
  SELECT left(concat(string_agg(format('trigger %I on %s', t.tgname, g.relation), ', ') || ' failed: ',
                     left(p_message, 300), ' (SQLSTATE ', p_code, ')'), 600)
    FROM unnest(p_rows) r JOIN lease.guarded g ON g.type = r.type
    JOIN pg_trigger t ON t.tgrelid = g.relation JOIN pg_proc p ON p.oid = t.tgfoid
   WHERE strpos(translate(p_context, '.', ' '), ' ' || quote_ident(p.proname) || '()') > 0
$$;

-- Whether the run with this fence is to be told of edits.
CREATE OR REPLACE FUNCTION lease.is_heeded(p_fence bigint) RETURNS boolean
LANGUAGE plpgsql STABLE AS $$
BEGIN
  RETURN EXISTS (SELECT FROM lease.lease l WHERE l.fence = p_fence AND lease.can_finish(l.state, l.claim_id, l.overtaken))
      OR EXISTS (SELECT FROM lease.basis_grant b WHERE b.fence = p_fence AND b.is_watched);
END
$$;

CREATE OR REPLACE FUNCTION lease.more_about(p_kind text, p_lease text) RETURNS text
LANGUAGE plpgsql STABLE AS $$
BEGIN
  RETURN 'More: leasectl show ' || lease.shell_word(p_kind || '/' || p_lease);
END
$$;

RESET ROLE;
