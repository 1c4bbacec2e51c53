SET LOCAL ROLE lease_owner;

-- An edit by message raises the table's version column. Otherwise an application that loaded the row before would pass
-- its optimistic-lock check and write the old values back.

-- The assignment for the edit's UPDATE; NULL without a version column. LE020 if the column is not suitable.
-- A timestamp rises even if the clock is behind it or the column keeps only seconds.
CREATE OR REPLACE FUNCTION lease.text_of_version_step(g lease.guarded) RETURNS text
LANGUAGE plpgsql AS $$
DECLARE
  v_type text;
BEGIN
  SELECT (lease.base_of(a.atttypid, -1)).name INTO v_type FROM pg_attribute a
   WHERE a.attrelid = g.relation AND a.attname = g.version_column AND a.attname <> ALL (g.columns || g.key_columns)
     AND a.attgenerated = '' AND a.attidentity = '';
  IF v_type IN ('smallint', 'integer', 'bigint', 'numeric') THEN
    RETURN format('%1$I = coalesce(t.%1$I, 0) + 1', g.version_column);
  ELSIF v_type IN ('timestamp with time zone', 'timestamp without time zone') THEN
    RETURN format('%1$I = greatest(clock_timestamp(), t.%1$I + interval ''1 second'')', g.version_column);
  ELSIF g.version_column IS NOT NULL THEN
    PERFORM lease.refuse_guard(format('invalid version column of %s: %I', g.relation, g.version_column),
      'Name an existing integer or timestamp column that is not guarded, generated or part of the key.');
  END IF;
  RETURN NULL;
END
$$;

-- For either form of guard. NULL: the table has none.
CREATE OR REPLACE FUNCTION lease.set_version_column(p_type text, p_column text) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  g lease.guarded := lease.registered(p_type);
BEGIN
  UPDATE lease.guarded x SET version_column = p_column WHERE x.type = p_type;
  PERFORM lease.list_settable_columns(p_type);
  g := lease.registered(p_type);
  PERFORM lease.text_of_version_step(g);
  IF g.takes_edits THEN
    PERFORM lease.allow_edits(p_type);
  END IF;
END
$$;

RESET ROLE;
