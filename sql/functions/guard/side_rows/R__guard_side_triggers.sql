SET LOCAL ROLE lease_owner;

-- A member's triggers, and the text of their function. The function has one full check, for a row. Where it can, a
-- member also has a trigger for each statement, which takes the same locks for many rows at once. If that finds a run
-- that cares, or anything unusual, it gives each row the full check.

-- Whether the member gets triggers for statements:
-- - A partition's edits fire none of its parent's.
-- - Its rows must spell their ids, and alike in every session.
-- - lease.note_relink relies on the order of the rows, which these triggers do not keep.
-- - These versions of PostgreSQL leave out of the transition tables what a MERGE beside a writing WITH clause changes.
CREATE OR REPLACE FUNCTION lease.takes_statement_triggers(m lease.guard_member) RETURNS boolean
LANGUAGE plpgsql STABLE AS $$
BEGIN
  RETURN EXISTS (SELECT FROM pg_class c WHERE c.oid = m.relation AND c.relkind = 'r')
     AND NOT EXISTS (SELECT FROM pg_inherits h WHERE h.inhrelid = m.relation)
     AND (SELECT bool_and(lease.spelling_of(m.relation, c) IS NOT NULL) FROM unnest(lease.id_columns(m)) c) IS TRUE
     AND NOT EXISTS (SELECT FROM lease.guard_member x
                      WHERE x.type = m.type AND x.parent_no = m.no AND lease.access_of(x) = 'looked_up')
     AND NOT current_setting('server_version_num')::int
             <@ '{[150000,150016), [160000,160012), [170000,170008), [180000,180002)}'::int4multirange;
END
$$;

-- The condition of such a member's row trigger. Logical replication fires no statement's trigger, nor does an edit
-- through a parent that the table got later, which an old snapshot would not show. Where both triggers fire, an
-- admitted edit is recorded twice.
-- IMMUTABLE makes PostgreSQL call it once for each statement, which has locked the table. It runs as the editor.
CREATE OR REPLACE FUNCTION lease.needs_row_trigger(p_relation regclass) RETURNS boolean
LANGUAGE plpgsql IMMUTABLE AS $$
BEGIN
  PERFORM FROM pg_catalog.pg_inherits h WHERE h.inhrelid OPERATOR(pg_catalog.=) p_relation::pg_catalog.oid;
  RETURN FOUND OR pg_catalog.pg_partition_root(p_relation) IS NOT NULL
      OR pg_catalog.current_setting('transaction_isolation') OPERATOR(pg_catalog.<>) 'read committed'
      OR pg_catalog.current_setting('session_replication_role') OPERATOR(pg_catalog.=) 'replica';
END
$$;
GRANT EXECUTE ON FUNCTION lease.needs_row_trigger TO PUBLIC;

-- The triggers that one of the member's tables or partitions should have, and the words between a name and the function.
-- AFTER, because a user's BEFORE trigger may still change the row. Under a foreign key, nothing refers to a new
-- reference. A partition inherits the row trigger.
CREATE OR REPLACE FUNCTION lease.member_triggers(m lease.guard_member, p_part regclass)
RETURNS TABLE (name text, definition text, has_condition boolean) LANGUAGE sql STABLE AS $$
  WITH x AS MATERIALIZED (SELECT CASE WHEN p_part = m.relation THEN lease.takes_statement_triggers(m) ELSE false END AS has_all)
  SELECT concat_ws('.', lease.member_trigger(m), v.suffix), format(v.definition, p_part, p_part), x.has_all AND v.suffix IS NULL
    FROM x CROSS JOIN LATERAL (VALUES
      (NULL, concat('AFTER ', CASE WHEN m.role <> 'reference' OR m.foreign_key IS NULL THEN 'INSERT OR ' END,
                    'UPDATE OR DELETE ON %s FOR EACH ROW', CASE WHEN x.has_all THEN ' WHEN (lease.needs_row_trigger(%L))' END)),
      ('truncate', 'BEFORE TRUNCATE ON %s'),
      ('insert', 'AFTER INSERT ON %s REFERENCING NEW TABLE new_rows'),
      ('update', 'AFTER UPDATE ON %s REFERENCING OLD TABLE old_rows NEW TABLE new_rows'),
      ('delete', 'AFTER DELETE ON %s REFERENCING OLD TABLE old_rows')) v (suffix, definition)
   WHERE x.has_all OR coalesce(v.suffix, 'truncate') = 'truncate'
$$;

-- Triggers that are in order are left alone. The table comes before its partitions, which get their row trigger from it.
CREATE OR REPLACE FUNCTION lease.create_member_triggers(m lease.guard_member) RETURNS void
LANGUAGE plpgsql AS $$
DECLARE
  v_part regclass;
  v_statement text;
BEGIN
  IF NOT has_function_privilege('public', 'lease.needs_row_trigger(regclass)', 'EXECUTE') THEN
    GRANT EXECUTE ON FUNCTION lease.needs_row_trigger TO PUBLIC;
  END IF;
  FOR v_part IN SELECT lease.guard_tree(m.relation) LOOP
    FOR v_statement IN
      SELECT concat(CASE WHEN t.oid IS NULL THEN
                      format('CREATE OR REPLACE TRIGGER %I %s EXECUTE FUNCTION %s(); ', w.name, w.definition,
                             lease.member_object(m, 'trigger')) END,
                    format('ALTER TABLE ONLY %s ENABLE ALWAYS TRIGGER %I', v_part, w.name))
        FROM lease.member_triggers(m, v_part) w
        LEFT JOIN pg_trigger t ON t.tgrelid = v_part AND t.tgname = w.name AND (t.tgqual IS NOT NULL) = w.has_condition
       WHERE t.tgenabled IS DISTINCT FROM 'A'
    LOOP
      EXECUTE v_statement;
    END LOOP;
  END LOOP;
END
$$;

-- The type's triggers that no member should have.
CREATE OR REPLACE FUNCTION lease.stray_triggers(p_type text) RETURNS TABLE (relation regclass, name name)
LANGUAGE sql STABLE AS $$
  SELECT t.tgrelid::regclass, t.tgname FROM pg_trigger t
   WHERE starts_with(t.tgname, concat('lease_guard.', p_type, '.')) AND t.tgparentid = 0
  EXCEPT
  SELECT r, w.name::name FROM lease.guard_member m, lease.guard_tree(m.relation) r, lease.member_triggers(m, r) w
   WHERE m.type = p_type
$$;

-- A row of a transition table has no type. This gives it that of p_like, without naming the table.
CREATE OR REPLACE FUNCTION lease.as_row(p_like anyelement, p_row record) RETURNS anyelement
LANGUAGE plpgsql AS $$
BEGIN
  RETURN p_row;
END
$$;

-- Whether two rows are the same in these columns, byte for byte. NULL: in all.
DROP FUNCTION IF EXISTS lease.text_of_same(text[]);
CREATE OR REPLACE FUNCTION lease.text_of_same(p_columns text[], p_old text, p_new text) RETURNS text
LANGUAGE sql STABLE AS $$
  SELECT CASE WHEN p_columns IS NULL AND p_old = 'OLD' THEN 'OLD *= NEW'
              ELSE format('record_image_eq(ROW(%s), ROW(%s))', coalesce(lease.text_of_list(p_old, p_columns), p_old || '.*'),
                          coalesce(lease.text_of_list(p_new, p_columns), p_new || '.*')) END
$$;

-- The resources of OLD or NEW. The usual key types are spelled alike in every session, and need no call.
CREATE OR REPLACE FUNCTION lease.text_of_resources(m lease.guard_member, p_alias text) RETURNS text
LANGUAGE sql STABLE AS $$
  SELECT CASE WHEN bool_and(lease.spelling_of(m.relation, c) IS NOT NULL)
              THEN format('ARRAY[%s]', lease.text_of_id(m, p_alias))
              ELSE format('%s(%s)', lease.member_object(m, 'ids'), p_alias) END
    FROM unnest(lease.id_columns(m)) c
$$;

-- The statements that take locks before the resources are looked up, and those that follow the lookup.
CREATE OR REPLACE FUNCTION lease.text_of_access(m lease.guard_member, OUT before text, OUT after text)
LANGUAGE plpgsql STABLE AS $$
DECLARE
  v_own constant text[] := lease.present_names(m, m.own_columns);
BEGIN
  CASE lease.access_of(m)
  WHEN 'shared' THEN
    before := format('IF lease.hold_and_list_runs(%L) = ''{}'' THEN EXIT one_row; END IF;', m.type);
    after := format('v_old := lease.ids_with_runs(%1$L, v_old); v_new := lease.ids_with_runs(%1$L, v_new);', m.type);
  WHEN 'looked_up' THEN
    -- Any transaction can still insert a missing parent. Under a foreign key, an old row's was deleted by this one.
    before := format('PERFORM lease.announce_lookup(%L);', m.type);
    after := format('IF TG_OP <> ''DELETE'' AND v_new = ''{}'' AND num_nulls(%s) = 0%s THEN is_orphan := true; END IF;',
                    lease.text_of_list('NEW', v_own),
                    CASE WHEN NOT lease.is_enforced(m) THEN
                      format(' OR TG_OP <> ''INSERT'' AND v_old = ''{}'' AND num_nulls(%s) = 0',
                             lease.text_of_list('OLD', v_own)) END);
  ELSE
    NULL;
  END CASE;
END
$$;

-- The statements that end an edit: for rows that other edits look up, and for the side row of a resource that is gone.
CREATE OR REPLACE FUNCTION lease.text_of_upkeep(m lease.guard_member) RETURNS text
LANGUAGE sql STABLE AS $$
  SELECT concat(
    CASE WHEN count(*) > 0 THEN format(
      'IF is_relinked THEN PERFORM lease.note_relink(%L, TG_OP, v_new, is_orphan, %L); END IF; ',
      m.type, bool_and(lease.is_enforced(x))) END,
    CASE WHEN m.no = 0 THEN format(
      'IF is_relinked AND NOT v_old <@ v_new THEN PERFORM lease.retire_id(%L, v_old[1], TG_OP); END IF;', m.type) END)
    FROM lease.guard_member x WHERE x.type = m.type AND x.parent_no = m.no AND lease.access_of(x) = 'looked_up'
$$;

-- A shortcut through lease.lock_for_edit for the usual edit: an UPDATE under READ COMMITTED of a row that spells its id
-- and keeps it. It runs p_done if no run cares. Anything else goes on to the full check.
DROP FUNCTION IF EXISTS lease.text_of_shortcut(lease.guard_member);
CREATE OR REPLACE FUNCTION lease.text_of_shortcut(m lease.guard_member, p_done text) RETURNS text
LANGUAGE sql STABLE AS $$
  SELECT format($body$
  IF NOT is_relinked AND current_setting('transaction_isolation') = 'read committed'
     AND pg_advisory_xact_lock_shared(lease.table_lock_class(), hashtext(%1$L)) IS NOT NULL THEN
    SELECT r.fence, s.fence INTO v_fence, v_table_fence FROM lease.side_row r, lease.guard_stripe s
     WHERE r.id = v_old[1] AND r.type = %1$L AND s.type = %1$L AND s.no = 0 AND s.wanted_until IS NULL FOR SHARE OF r;
    IF FOUND AND (v_fence IS NULL OR NOT lease.is_heeded(v_fence))
       AND (v_table_fence IS NULL OR NOT lease.is_heeded(v_table_fence)) THEN
      %2$s;
    END IF;
  END IF;$body$, m.type, p_done)
   WHERE lease.access_of(m) = 'spelled'
$$;

-- The block that returns if no run cares about any of a statement's rows. Its first query checks that the columns still
-- exist, and counts to two. The n-th old row of an UPDATE became the n-th new row. A session keeps the plan for its
-- first statement's size, so the join is FULL, which rules out a nested loop. DISTINCT makes the pages a sort, which
-- spills to disk.
CREATE OR REPLACE FUNCTION lease.text_of_statement(m lease.guard_member, p_compared text[], p_links text[]) RETURNS text
LANGUAGE sql STABLE AS $$
  SELECT CASE WHEN NOT lease.takes_statement_triggers(m) THEN   -- a migration can leave the triggers to such a member
    'PERFORM set_config(''lease.has_unlinked'', ''on'', true);'
  ELSE format($body$<<all_rows>> BEGIN
      BEGIN
        IF TG_OP = 'UPDATE' THEN
          SELECT ARRAY[%3$s], %5$s, NOT %6$s INTO STRICT v_old, is_same, is_relinked FROM old_rows o, new_rows n;
          IF is_same THEN RETURN NULL; END IF;
        ELSIF TG_OP = 'INSERT' THEN
          SELECT ARRAY[%4$s] INTO STRICT v_old FROM new_rows n;
        ELSE
          SELECT ARRAY[%3$s] INTO STRICT v_old FROM old_rows o;
        END IF;
      EXCEPTION
        WHEN no_data_found THEN RETURN NULL;
        WHEN too_many_rows THEN v_old := NULL;
        WHEN transaction_rollback THEN RAISE;
        WHEN OTHERS THEN EXIT all_rows;
      END;
      IF v_old IS NOT NULL THEN
        IF TG_OP = 'UPDATE' THEN%7$s
        ELSIF lease.pass_rows(%1$L, %2$s, TG_OP, v_old) THEN
          RETURN NULL;
        END IF;
        EXIT all_rows;
      ELSIF TG_OP = 'UPDATE' THEN
        OPEN pages FOR SELECT array_agg(DISTINCT %3$s), NOT bool_and(%6$s) FROM %8$s o FULL JOIN %9$s n USING (%10$s)
                        WHERE NOT %5$s GROUP BY %10$s / 1000;
      ELSIF TG_OP = 'INSERT' THEN
        OPEN pages FOR SELECT array_agg(DISTINCT %4$s), false FROM %9$s n GROUP BY %10$s / 1000;
      ELSE
        OPEN pages FOR SELECT array_agg(DISTINCT %3$s), false FROM %8$s o GROUP BY %10$s / 1000;
      END IF;
      LOOP
        FETCH pages INTO v_old, is_relinked;
        IF NOT FOUND THEN
          CLOSE pages;
          RETURN NULL;
        END IF;
        EXIT WHEN is_relinked OR NOT lease.pass_rows(%1$L, %2$s, TG_OP, v_old);
      END LOOP;
      CLOSE pages;
    END;$body$, m.type, m.no, lease.text_of_id(m, 'o'), lease.text_of_id(m, 'n'), lease.text_of_same(p_compared, 'o', 'n'),
    lease.text_of_same(p_links, 'o', 'n'), lease.text_of_shortcut(m, 'RETURN NULL'),
    format(numbered, 'old_rows'), format(numbered, 'new_rows'), '"lease_guard.no"') END
    FROM (VALUES ('(SELECT row_number() OVER () AS "lease_guard.no", * FROM %s)')) v (numbered)
$$;

-- v_old and v_new: the resources that the row belongs to before and after the edit. Values are compared here rather than
-- in a WHEN clause, which would depend on the columns. The blocks with a handler write nothing, so they take no
-- transaction id. The first line lists the types: a session's plans outlive a change of type unless the text changes.
-- A child without a parent has the id NULL, and belongs only to the whole table.
CREATE OR REPLACE FUNCTION lease.text_of_trigger(m lease.guard_member) RETURNS text
LANGUAGE plpgsql STABLE AS $$
DECLARE
  access constant record := lease.text_of_access(m);
  v_compared constant text[] := CASE WHEN m.columns IS NOT NULL THEN lease.watched_columns(m) END;
  v_links constant text[] := lease.present_names(m, lease.link_columns(m));
  v_handler constant text := format($body$EXCEPTION
    WHEN transaction_rollback THEN RAISE;
    WHEN OTHERS THEN PERFORM lease.check_unknown_edit(%L, TG_RELID); EXIT one_row;$body$, m.type);
  v_holes constant jsonb := jsonb_build_object(
    'column_types', (SELECT string_agg((lease.column_of(m.relation, c)).atttypid::text, ' ')
                       FROM unnest(coalesce(v_compared, lease.structural_columns(m))) c),
    'type', quote_literal(m.type),
    'member', m.no,
    'statement', lease.text_of_statement(m, v_compared, v_links),
    'is_unchanged', lease.text_of_same(v_compared, 'OLD', 'NEW'),
    'has_same_links', lease.text_of_same(v_links, 'OLD', 'NEW'),
    'begin_access', E'\n  ' || v_handler || E'\n  END;\n  ' || access.before || E'\n  BEGIN',
    'old_resources', lease.text_of_resources(m, 'OLD'),
    'new_resources', lease.text_of_resources(m, 'NEW'),
    'end_access', access.after,
    'handler', v_handler,
    'shortcut', lease.text_of_shortcut(m, 'EXIT one_row'),
    'no_resource', quote_literal(CASE WHEN m.is_shared THEN '{}' ELSE '{NULL}' END),
    'upkeep', lease.text_of_upkeep(m));
  v_template constant text := $body$-- @column_types@
DECLARE
  v_old text[];
  v_new text[];
  v_id text;
  v_fence bigint;
  v_table_fence bigint;
  is_same boolean;
  is_relinked boolean;
  pages refcursor;
  olds refcursor;
  news refcursor;
  fetched record;
BEGIN
  IF TG_OP = 'TRUNCATE' OR current_setting('session_replication_role') = 'replica' THEN
    IF current_setting('session_replication_role') = 'replica' AND lease.is_replicated() THEN
      RETURN NULL;
    ELSIF TG_OP = 'TRUNCATE' THEN
      PERFORM lease.check_truncate(@type@, @member@, TG_RELID);
      RETURN NULL;
    END IF;
  END IF;
  IF TG_LEVEL = 'STATEMENT' THEN
    IF current_setting('transaction_isolation') <> 'read committed' THEN RETURN NULL; END IF;
    @statement@
    IF TG_OP <> 'INSERT' THEN OPEN olds FOR TABLE old_rows; END IF;
    IF TG_OP <> 'DELETE' THEN OPEN news FOR TABLE new_rows; END IF;
  END IF;
  LOOP
  IF TG_LEVEL = 'STATEMENT' THEN
    IF TG_OP <> 'INSERT' THEN FETCH olds INTO fetched; OLD := lease.as_row(OLD, fetched); END IF;
    IF TG_OP <> 'DELETE' THEN FETCH news INTO fetched; NEW := lease.as_row(NEW, fetched); END IF;
    EXIT WHEN NOT FOUND;
  END IF;
  <<one_row>> DECLARE is_orphan boolean; BEGIN
  BEGIN
    IF TG_OP <> 'UPDATE' THEN
      is_relinked := true;
    ELSIF @is_unchanged@ THEN
      EXIT one_row;
    ELSE
      is_relinked := NOT @has_same_links@;
    END IF;@begin_access@
    v_old := CASE TG_OP WHEN 'INSERT' THEN '{}'::text[] ELSE @old_resources@ END;
    v_new := CASE WHEN NOT is_relinked THEN v_old WHEN TG_OP = 'DELETE' THEN '{}'::text[] ELSE @new_resources@ END;
    @end_access@
  @handler@
  END;@shortcut@
  IF is_orphan THEN PERFORM lease.hold_starts(@type@); END IF;
  FOREACH v_id IN ARRAY coalesce(nullif(CASE WHEN v_old = v_new THEN v_old ELSE v_old || v_new END, '{}'), @no_resource@) LOOP
    FOREACH v_fence IN ARRAY lease.lock_for_edit(@type@, v_id, @member@ = 0 AND v_id <> ALL (v_old)) LOOP
      PERFORM lease.check_side_edit(@type@, @member@, coalesce(v_id, '*'), v_fence, TG_OP, OLD, NEW, @member@ = 0 AND v_id <> ALL (v_new));
    END LOOP;
  END LOOP;
  @upkeep@
  END;
  IF TG_LEVEL = 'ROW' THEN RETURN NULL; END IF;
  END LOOP;
  IF TG_OP <> 'INSERT' THEN CLOSE olds; END IF;
  IF TG_OP <> 'DELETE' THEN CLOSE news; END IF;
  RETURN NULL;
END$body$;
BEGIN
  RETURN (SELECT string_agg(CASE p.no % 2 WHEN 0 THEN v_holes ->> p.piece ELSE p.piece END, '' ORDER BY p.no)   -- NULL is no text
            FROM unnest(string_to_array(v_template, '@')) WITH ORDINALITY p (piece, no));
END
$$;

RESET ROLE;
