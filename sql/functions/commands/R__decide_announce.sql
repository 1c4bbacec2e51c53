SET LOCAL ROLE lease_owner;

-- Tells a forwarder whether its outbox may feed the kind. The first outbox may, and so may one that takes over from it in a
-- failover. Any other needs an operator's `allow`. Announcements have one subject, so one lane decides those of a kind.
-- Outcomes: reported. Locks: the kind's sources, then its foreign fence.
CREATE OR REPLACE FUNCTION lease.decide_announce(c lease.input, k lease.kind, p_at timestamptz) RETURNS lease.result
LANGUAGE plpgsql AS $$
DECLARE
  dead_max constant int := 1000000;
  v_told constant jsonb := c.payload::jsonb;
  v_known constant bigint := (v_told ->> 'known')::bigint;
  told constant lease.outbox_source := jsonb_populate_record(NULL::lease.outbox_source, v_told);
  s lease.outbox_source;
  r lease.result := lease.unapplied(NULL, c, 'reported');
BEGIN
  DELETE FROM lease.outbox_source x
   WHERE x.kind = c.kind AND (NOT x.is_allowed AND x.seen_at < p_at - interval '1 day'
                              OR c.code = 'move' OR c.code = 'restored' AND x.origin = told.origin);
  INSERT INTO lease.outbox_source AS x (kind, place, server, origin, name, mark, first_at, seen_at, late_ms, refused, address)
  VALUES (c.kind, told.place, told.server, told.origin, told.name, told.mark, p_at, p_at, told.late_ms, told.refused, told.address)
  ON CONFLICT (kind, place, server) DO UPDATE SET
    origin = EXCLUDED.origin, name = EXCLUDED.name, mark = greatest(x.mark, EXCLUDED.mark), seen_at = p_at,
    late_ms = coalesce(EXCLUDED.late_ms, x.late_ms), refused = coalesce(EXCLUDED.refused, x.refused),
    address = coalesce(EXCLUDED.address, x.address)
  RETURNING * INTO s;

  IF c.code IS NOT NULL THEN
    s.problem := NULL;
    s.is_allowed := true;
    r.payload := lease.operator_of(c);
  ELSIF NOT s.is_allowed THEN
    s.problem := lease.admit_source(s, v_told ->> 'was', (v_told ->> 'resumes')::boolean);
    s.is_allowed := s.problem IS NULL;
  ELSIF v_known IS NOT NULL THEN
    s.problem := CASE WHEN told.mark < v_known THEN 'behind' END;
  END IF;
  UPDATE lease.outbox_source x SET is_allowed = s.is_allowed, problem = s.problem
   WHERE x.kind = s.kind AND x.place = s.place AND x.server = s.server AND (x.is_allowed, x.problem) IS DISTINCT FROM (s.is_allowed, s.problem);
  IF s.is_allowed THEN
    PERFORM lease.note_remembered_fence(c.kind, (v_told ->> 'highest_fence')::bigint, p_at);
  END IF;

  r.basis := jsonb_build_object('outbox', jsonb_strip_nulls(jsonb_build_object(
    'allowed', s.is_allowed AND told.mark >= v_known IS TRUE, 'mark', CASE WHEN s.is_allowed THEN s.mark END,
    'problem', s.problem, 'paused', k.is_paused,
    'advice', (SELECT x.advice FROM lease.outbox_sources x WHERE x.kind = s.kind AND x.place = s.place AND x.server = s.server),
    'floor', (SELECT lease.floor_members()::jsonb WHERE v_known IS NULL AND v_told ? 'highest_fence'),
    'dead', (SELECT count(*) FROM (SELECT FROM lease.lease l WHERE l.state = 'dead' AND l.kind = c.kind AND l.dismissed_at IS NULL
                                    LIMIT dead_max) q))
    || CASE WHEN s.is_allowed AND v_told ? 'copied' THEN lease.decisions_after(c.kind, (v_told ->> 'copied')::bigint) ELSE '{}' END));
  RETURN r;
END
$$;

-- Why a source that is not allowed yet stays so, or NULL. On another server, an allowed place is a failover if the former
-- server has fallen silent and little was lost; the forwarder may vouch for that with p_was. So is the upgrade of an outbox
-- that had no identity. Idle forwarders announce every 10 seconds.
-- At another address, it may as well be a copy of the server that was made while the original's forwarder was stopped.
-- In a kind with transfers, any loss counts, because it may include a release or an export, which no Sender would notice.
-- With p_resumes, it has transfers that another installation was given. That one knew which were refused or paused, and a
-- Sender would take each new item for an operator's retry.
DROP FUNCTION IF EXISTS lease.admit_source(lease.outbox_source, text);
CREATE OR REPLACE FUNCTION lease.admit_source(s lease.outbox_source, p_was text, p_resumes boolean) RETURNS text
LANGUAGE plpgsql AS $$
DECLARE
  former lease.outbox_source;
  is_vouched boolean;
BEGIN
  SELECT * INTO former FROM lease.outbox_source x
   WHERE x.kind = s.kind AND x.is_allowed AND (x.place = s.place OR x.place = 'unnamed' AND s.origin = s.place)
   ORDER BY x.server = p_was DESC, x.seen_at LIMIT 1;
  IF NOT FOUND THEN
    RETURN CASE WHEN s.origin <> s.place THEN 'copy'
                WHEN EXISTS (SELECT FROM lease.outbox_source x WHERE x.kind = s.kind AND x.is_allowed) THEN 'stranger'
                WHEN (p_resumes OR s.problem = 'unadopted') AND NOT EXISTS (SELECT FROM lease.adopted_outbox a WHERE a.place = s.place)
                THEN 'unadopted' END;
  END IF;
  is_vouched := former.server = p_was IS TRUE;
  IF s.problem = 'clone' OR former.seen_at > s.first_at + interval '15 seconds' AND NOT is_vouched THEN
    RETURN CASE former.place WHEN 'unnamed' THEN 'stranger' ELSE 'clone' END;
  ELSIF s.mark < former.mark - 60000000
        OR s.mark < former.mark AND EXISTS (SELECT FROM lease.transfer_payment t WHERE t.kind = s.kind) THEN
    RETURN 'behind';
  ELSIF former.seen_at > s.seen_at - interval '30 seconds' AND NOT is_vouched THEN
    RETURN 'waiting';
  ELSIF s.address <> former.address AND NOT is_vouched THEN
    RETURN 'elsewhere';
  END IF;
  DELETE FROM lease.outbox_source x WHERE x.kind = former.kind AND x.place = former.place AND x.server = former.server;
  RETURN NULL;
END
$$;

RESET ROLE;
