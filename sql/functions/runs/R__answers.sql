SET LOCAL ROLE lease_owner;

-- What an operator has seen of a period, and what a dismissal has answered.

CREATE OR REPLACE FUNCTION lease.digest_of_cause(p_cause text) RETURNS text
LANGUAGE sql STABLE AS $$
  SELECT encode(sha256(convert_to(p_cause, 'UTF8')), 'hex')
$$;

-- Whether a report is a doubt that the release has found, after the period had finished.
CREATE OR REPLACE FUNCTION lease.is_late_doubt(p_cause text) RETURNS boolean
LANGUAGE plpgsql STABLE AS $$
BEGIN
  RETURN (lease.finding_in(p_cause) IN ('redo_in_doubt', 'may_be_paid')) IS TRUE;
END
$$;

-- The value for a dismissal's `seen`. It changes when the dismissal would answer something else. p_what is `doubts`, a finding's
-- code, or NULL. The result is NULL if the lease has no doubt or late change to dismiss.
CREATE OR REPLACE FUNCTION lease.seen_token(p_kind text, p_lease text, p_what text) RETURNS text
LANGUAGE plpgsql STABLE SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  r lease.period_report;
  v_state text;
BEGIN
  SELECT * INTO r FROM lease.period_report x WHERE x.lease = p_lease AND x.kind = p_kind;
  IF p_what = 'doubts' THEN
    SELECT concat(extract(epoch FROM h.changed_at), CASE WHEN lease.is_late_doubt(r.cause) THEN r.cause END) INTO v_state
      FROM lease.period_history h WHERE h.lease = p_lease AND h.kind = p_kind AND h.state = 'finished';
  ELSIF r.code = 'changed' THEN
    v_state := extract(epoch FROM coalesce(r.reported_at, r.since))::text;
  END IF;
  RETURN left(lease.digest_of_cause(v_state), 8);
END
$$;

-- Whether the dismissal of a finding says that a later period pays the difference. NULL stands for a change without a code.
CREATE OR REPLACE FUNCTION lease.asks_for_correction(p_finding text) RETURNS boolean
LANGUAGE plpgsql STABLE AS $$
BEGIN
  RETURN p_finding IS NULL
      OR EXISTS (SELECT FROM lease.finding_types f
                  WHERE f.code = p_finding AND f.choices && '{settled_later,skipped_paid,differences_booked}');
END
$$;

CREATE OR REPLACE FUNCTION lease.note_answers(c lease.input, p_causes text[]) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  INSERT INTO lease.period_answer
  SELECT c.kind, c.subject, lease.digest_of_cause(cause), coalesce(c.holder, c.source), lease.asks_for_correction(lease.finding_in(cause))
    FROM unnest(p_causes) cause WHERE cause IS NOT NULL
  ON CONFLICT DO NOTHING;
END
$$;

-- Returns the operator who has dismissed the report's very reason, or NULL.
CREATE OR REPLACE FUNCTION lease.find_answer(c lease.input) RETURNS text
LANGUAGE sql STABLE AS $$
  SELECT a.actor FROM lease.period_answer a WHERE a.lease = c.subject AND a.kind = c.kind AND a.cause_digest = lease.digest_of_cause(c.why)
$$;

-- Whether a dismissal would answer a late change or a doubt that its `seen` does not name. One with a `cause` comes
-- from `leasectl outbox`, and answers neither.
CREATE OR REPLACE FUNCTION lease.is_unseen(c lease.input) RETURNS boolean
LANGUAGE plpgsql STABLE AS $$
BEGIN
  RETURN c.verdict IS NULL AND c.seen IS DISTINCT FROM lease.seen_token(c.kind, c.subject, c.code);
END
$$;

-- Refuses such a dismissal, as out_of_step. Its author may have booked corrections all the same, which a redo must know.
CREATE OR REPLACE FUNCTION lease.refuse_unseen(l lease.lease, c lease.input) RETURNS lease.decision
LANGUAGE plpgsql AS $$
DECLARE
  r lease.result := lease.unapplied(l, c, 'out_of_step');
BEGIN
  IF c.code IS NOT NULL AND lease.asks_for_correction(c.code) THEN
    PERFORM lease.note_answers(c, ARRAY[format('an earlier change [%s]', c.code)]);
  END IF;
  r.reason := 'unseen';
  r.holder := NULL;
  RETURN (l, r);
END
$$;

CREATE OR REPLACE FUNCTION lease.is_corrected(p_kind text, p_lease text) RETURNS boolean
LANGUAGE sql STABLE SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
  SELECT EXISTS (SELECT FROM lease.period_answer a WHERE a.lease = p_lease AND a.kind = p_kind AND a.is_correction)
$$;

-- Whether a redo is the plain remedy for a change: the period is sealed, its release has not touched it, and it was never corrected.
CREATE OR REPLACE FUNCTION lease.is_unsent(p_kind text, p_lease text) RETURNS boolean
LANGUAGE sql STABLE SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
  SELECT bool_and(released.lease IS NULL) IS TRUE AND NOT lease.is_corrected(p_kind, p_lease)
    FROM lease.period_history h JOIN lease.follower f ON f.after = h.job AND f.kind = h.kind
    LEFT JOIN lease.period_history released ON released.lease = f.job || substr(h.lease, length(h.job) + 1) AND released.kind = h.kind
   WHERE h.lease = p_lease AND h.kind = p_kind AND h.result ? 'seal'
$$;

GRANT EXECUTE ON FUNCTION lease.seen_token, lease.is_corrected TO lease_coordinator, lease_reader;

RESET ROLE;
