SET LOCAL ROLE lease_owner;

-- Dead letters in the hands of operators: read whole, sent again, dropped. Whoever sends one again does so himself, with the rights that he has at the broker.

-- lease.read_letter: a dead letter byte for byte; headers as common/headers.h packs them. No row for another number. For members of lease_operator: a
-- holder's token may be in it, which readers are not shown.
CREATE OR REPLACE FUNCTION lease.read_letter(p_number bigint) RETURNS TABLE (key bytea, value bytea, headers bytea)
LANGUAGE sql STABLE SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
  SELECT j.raw_key, j.raw_value, j.raw_headers FROM lease.journal j WHERE j.number = p_number AND j.event = 'dead_letter'
$$;

-- lease.act_on_letter: says what becomes of a dead letter: 'replayed' or 'dropped', by whom and why. p_acts: how many acts on it the caller saw (lease.dead_letters.acts).
-- False, and nothing is changed, if somebody acted on it since, or there is no such letter. It holds when the caller's transaction commits: who sends the letter
-- between the two is alone in doing so, and leaves it open if he fails. For members of lease_operator. Errors: 22023 without an actor or a reason.
-- Locks: the letter's next turn; a second caller waits for the first one's end.
CREATE OR REPLACE FUNCTION lease.act_on_letter(p_number bigint, p_acts int, p_state text, p_actor text, p_why text) RETURNS boolean
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  IF NOT lease.is_name(p_actor) OR NOT lease.is_line(p_why) OR p_state IS NULL OR p_state NOT IN ('replayed', 'dropped') THEN
    RAISE EXCEPTION 'an actor and a reason are required to replay or drop a dead letter' USING ERRCODE = 'invalid_parameter_value',
      HINT = 'SELECT lease.act_on_letter(4711, 0, ''dropped'', ''ann'', ''a test of the new producer'')';
  END IF;
  INSERT INTO lease.letter_act (number, turn, state, actor, why)
  SELECT j.number, p_acts + 1, p_state, p_actor, p_why
    FROM lease.journal j
   WHERE j.number = p_number AND j.event = 'dead_letter' AND p_acts = (SELECT count(*) FROM lease.letter_act a WHERE a.number = p_number)
  ON CONFLICT DO NOTHING;
  RETURN FOUND;
END
$$;

-- Writes acts down in the journal, at most p_limit, in their order, as events 'replayed' and 'dropped' whose amount is the letter's number. Part of lease.reap. Returns the last
-- number of the journal, NULL if there was nothing to write. Locks: the acts (SKIP LOCKED), then as lease.apply.
CREATE OR REPLACE FUNCTION lease.note_letter_acts(p_limit int, p_at timestamptz) RETURNS bigint
LANGUAGE plpgsql AS $$
DECLARE
  v_acts jsonb;
BEGIN
  WITH noted AS (
    UPDATE lease.letter_act a SET is_noted = true
      FROM (SELECT x.number, x.turn FROM lease.letter_act x WHERE NOT x.is_noted ORDER BY x.at LIMIT p_limit FOR UPDATE SKIP LOCKED) q
     WHERE a.number = q.number AND a.turn = q.turn
    RETURNING a.*)
  SELECT jsonb_agg(jsonb_build_object('command', n.state, 'is_internal', true, 'letter_no', n.number, 'holder', n.actor, 'why', n.why) ORDER BY n.at, n.number, n.turn)
    INTO v_acts FROM noted n;
  IF v_acts IS NULL THEN
    RETURN NULL;   -- another session has them in hand
  END IF;
  RETURN (SELECT max(a.number) FROM lease.apply(v_acts::json, p_at) AS a);
END
$$;

GRANT EXECUTE ON FUNCTION lease.read_letter, lease.act_on_letter TO lease_operator;
RESET ROLE;
