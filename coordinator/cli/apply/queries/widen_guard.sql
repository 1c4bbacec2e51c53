  -- This block gives a guard that exists the columns and tables which the arguments above add to it. A live run could commit
  -- nothing more, so it refuses while there is one. With p_compares, it only sets leasehold.comparison, and the caller rolls back.
  v_path constant text := current_setting('search_path');
  v_key constant text := lease.key_for(p_table, p_type);
  v_is_migrated constant boolean := EXISTS (
    SELECT FROM lease.side_damage(v_key) d WHERE d.code IN ('table_renamed', 'column_renamed', 'column_dropped'));
  v_root lease.guard_member := lease.member(v_key, 0);
  v_before lease.guard_member[];
  v_surplus text;
  v_widened text;
BEGIN
  IF v_root.relation IS DISTINCT FROM p_table THEN
    RETURN;
  END IF;
  PERFORM set_config('search_path', 'pg_catalog, pg_temp', true), set_config('jit', 'off', true), lease.assert_registrar();
  IF v_is_migrated AND p_compares THEN
    PERFORM lease.adopt_present_names(v_key);
  ELSIF v_is_migrated THEN
    PERFORM lease.build_side_guard(v_key);
  END IF;
  v_root := lease.member(v_key, 0);
  v_before := ARRAY(SELECT m FROM lease.guard_member m WHERE m.type = v_key);
  p_columns := coalesce(p_columns, lease.columns_to_guard(p_table, p_reads));
  IF p_columns IS NOT NULL THEN
    PERFORM lease.assert_columns(p_table, p_columns);
    v_surplus := CASE WHEN v_root.columns IS NULL THEN 'all columns'
                      ELSE (SELECT string_agg(c, ', ') FROM unnest(lease.present_names(v_root, v_root.columns)) c
                             WHERE c <> ALL (p_columns || lease.structural_columns(v_root))) END;
  END IF;
  UPDATE lease.guard_member m SET columns = p_columns
   WHERE m.type = v_key AND m.no = 0 AND m.columns IS NOT NULL AND v_surplus IS NULL
     AND (m.columns @> p_columns AND m.columns <@ p_columns) IS NOT TRUE;
  UPDATE lease.guard_member m SET columns = NULL
   WHERE m.type = v_key
     AND NOT EXISTS (SELECT FROM unnest(v_before) b WHERE b.relation = m.relation AND (b.no = 0 OR b.columns IS NULL))
     AND (m.relation = ANY (p_children || p_references) OR m.relation IN (SELECT k.relation FROM unnest(p_links) k)
          OR EXISTS (SELECT FROM unnest(p_reads) r WHERE r.relation = m.relation AND NOT r.columns <@ lease.watched_columns(m)));
  PERFORM lease.attach_members(v_key, p_children, p_references, p_links, p_reads);
  SELECT string_agg(DISTINCT concat(m.table_name, ' (' || array_to_string(m.columns, ', ') || ')'), ', ') INTO v_widened
    FROM lease.guard_member m
   WHERE m.type = v_key AND NOT EXISTS (SELECT FROM unnest(v_before) b WHERE b.no = m.no AND b.columns IS NOT DISTINCT FROM m.columns);

  IF p_compares THEN
    DELETE FROM lease.guard_member m WHERE m.type = v_key AND m.no > 0;
    BEGIN
      PERFORM lease.attach_members(v_key, p_children, p_references, p_links, p_reads);
    EXCEPTION WHEN SQLSTATE 'LE020' THEN   -- The file relies on a table between, which was added by hand.
      INSERT INTO lease.guard_member SELECT * FROM unnest(v_before) b WHERE b.no > 0;
    END;
    PERFORM set_config('leasehold.comparison', jsonb_agg(c)::text, true)
       FROM (SELECT 'widened', coalesce(v_widened, CASE WHEN v_is_migrated THEN v_root.table_name || ', which a migration has changed' END)
             UNION SELECT 'surplus', v_surplus
             UNION SELECT 'wanted', m.relation::text FROM lease.guard_member m WHERE m.type = v_key
             UNION SELECT 'unwanted', b.relation::text FROM unnest(v_before) b JOIN pg_class t ON t.oid = b.relation
                    WHERE b.relation NOT IN (SELECT m.relation FROM lease.guard_member m WHERE m.type = v_key)) c (fact, name)
      WHERE c.name IS NOT NULL;
  ELSIF v_widened IS NOT NULL THEN
    PERFORM lease.refuse_in_use(p_table, lease.runs_over(ARRAY[v_key]));
    PERFORM lease.dismiss_unread(v_key, p_reads);
    PERFORM lease.build_side_guard(v_key);
    PERFORM lease.refuse_in_use(p_table, lease.runs_over(ARRAY[v_key]));   -- now under the lock that keeps starts out
    PERFORM lease.record_unknown_edits(v_key, lease.runs_watching(v_key));
  END IF;
  PERFORM set_config('search_path', v_path, true);
END
