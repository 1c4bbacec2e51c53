SET LOCAL ROLE lease_owner;

-- The choices of a row of lease.run_problems, whose `remedy` names them in order. Reports call it only for the rows that
-- they show. findings/choices.toml has the texts. p_code is the row's code, which a dismissal names if it is a finding's.
CREATE OR REPLACE FUNCTION lease.run_choices(p_remedy text[], p_kind text, p_lease text, p_job text, p_command text, p_code text)
RETURNS jsonb LANGUAGE plpgsql STABLE SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  v_run constant text := lease.shell_word(p_kind || '/' || p_lease);
  v_job constant text := lease.shell_word(p_kind || '/' || coalesce(p_job, p_lease));
  v_period constant text := substr(p_lease, length(p_job) + 1);
  v_release constant text := coalesce((SELECT CASE count(*) WHEN 1 THEN min(f.job) END FROM lease.follower f
                                        WHERE f.after = p_job AND f.kind = p_kind), 'RELEASE');
  v_redone_job text := p_job;
  v_followers text;
BEGIN
  IF p_remedy = '{settled_later,redo}' AND p_code = 'late_rows' AND lease.is_unsent(p_kind, p_lease) THEN
    p_remedy := '{redo_unsent,settled_later}';
  END IF;
  IF 'redo_earlier' = ANY (p_remedy) THEN
    SELECT f.after INTO v_redone_job FROM lease.follower f WHERE f.job = p_job AND f.kind = p_kind;
  END IF;
  -- leasectl start-over refuses a period that other jobs have used, unless the command names them.
  SELECT string_agg(f.job, ',' ORDER BY f.job) INTO v_followers
    FROM lease.follower f
    LEFT JOIN lease.lease l ON l.lease = f.job || v_period AND l.kind = f.kind
    LEFT JOIN lease.period_history h ON h.lease = f.job || v_period AND h.kind = f.kind
   WHERE f.after = v_redone_job AND f.kind = p_kind
     AND (f.job = p_job OR p_remedy && '{same_money,same_input}' OR h.state = 'finished' OR 'input_restored' = ANY (p_remedy) AND h.lease IS NOT NULL
          OR l.state IN ('held', 'finished')
          OR (l.health).commit_generation IS NOT NULL OR (l.health).failures > 0);
  RETURN (
    SELECT jsonb_agg(lease.choice(concat(c.condition, w.warning),
                                  format(c.command, v_run, v_job, p_command, '--actor NAME --reason TEXT',
                                         lease.shell_word(p_kind || '/' || v_redone_job || v_period),
                                         ' --despite ' || lease.shell_word(v_followers),
                                         concat(' --finding ' || nullif(p_code, 'late_change'),
                                                ' --seen ' || lease.seen_token(p_kind, p_lease, p_code)),
                                         concat(' --doubts', ' --seen ' || lease.seen_token(p_kind, p_lease, 'doubts')),
                                         lease.shell_word(p_kind || '/' || v_release || v_period)),
                                  c.destroys) -> 0
                     ORDER BY array_position(p_remedy, c.name))
      FROM lease.choice_types c
      LEFT JOIN LATERAL (
           SELECT format('; %s may have sent its money, and none is taken back: a payee who gets a new id is paid again, '
                         'and paid marks in the output are lost', v_followers)
            WHERE c.command LIKE 'leasectl start-over %' AND v_followers <> p_job) w (warning) ON true
     WHERE c.name = ANY (p_remedy));
END
$$;

-- The same for a row that has no finding.
CREATE OR REPLACE FUNCTION lease.run_choices(p_remedy text[], p_kind text, p_lease text, p_job text, p_command text) RETURNS jsonb
LANGUAGE sql STABLE SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
  SELECT lease.run_choices(p_remedy, p_kind, p_lease, p_job, p_command, NULL)
$$;

-- The code with which a client's message ends, if the catalogue has it.
CREATE OR REPLACE FUNCTION lease.finding_in(p_message text) RETURNS text
LANGUAGE plpgsql STABLE STRICT SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  RETURN (SELECT f.code FROM lease.finding_types f WHERE f.code = substring(p_message FROM ' \[([a-z_]+)\]$'));
END
$$;

CREATE OR REPLACE FUNCTION lease.without_finding(p_message text) RETURNS text
LANGUAGE plpgsql STABLE STRICT SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  RETURN left(p_message, length(p_message) - coalesce(length(lease.finding_in(p_message)) + length(' []'), 0));
END
$$;

-- The names of the choices for one finding of a run, or else p_default. None is ruled out by any of the run's p_messages,
-- and a job that comes after another, and so may have sent money, is never told to redo.
CREATE OR REPLACE FUNCTION lease.remedy_of(p_finding text, p_default text[], p_messages text[], p_is_follower boolean) RETURNS text[]
LANGUAGE plpgsql STABLE SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  RETURN ARRAY(SELECT c.name FROM unnest(coalesce((SELECT f.choices FROM lease.finding_types f WHERE f.code = p_finding), p_default))
                                  WITH ORDINALITY c (name, place)
                WHERE NOT (p_is_follower AND c.name = 'redo')
                  AND NOT EXISTS (SELECT FROM unnest(p_messages) m JOIN lease.finding_types f ON f.code = lease.finding_in(m)
                                   WHERE c.name = ANY (f.forbids))
                ORDER BY c.place);
END
$$;

GRANT EXECUTE ON FUNCTION lease.run_choices(text[], text, text, text, text), lease.run_choices(text[], text, text, text, text, text),
  lease.finding_in, lease.without_finding, lease.remedy_of TO lease_coordinator, lease_reader;
RESET ROLE;
