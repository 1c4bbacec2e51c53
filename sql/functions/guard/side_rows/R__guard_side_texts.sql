SET LOCAL ROLE lease_owner;

-- The bodies of the functions that are generated for each member. They reach the user's table only through the
-- member's view, whose columns are named c<attnum>, so renaming a table or column never breaks an edit.

-- The column of a view, cast to the type below its domains.
CREATE OR REPLACE FUNCTION lease.text_of_column(p_alias text, a pg_attribute) RETURNS text
LANGUAGE plpgsql STABLE AS $$
BEGIN
  RETURN format('%s.c%s::%s', p_alias, a.attnum, (lease.base_of(a.atttypid, -1)).name);
END
$$;

-- The id of a row of the guarded table itself. Related rows take theirs from it, so all spell a key alike.
CREATE OR REPLACE FUNCTION lease.text_of_id(p_relation regclass, p_alias text) RETURNS text
LANGUAGE plpgsql STABLE AS $$
BEGIN
  RETURN (SELECT format('concat_ws('':'', %s) COLLATE "C"', string_agg(
                   format(CASE k.type WHEN 'bpchar' THEN 'rtrim(%s.c%s::text)' ELSE '%s.c%s' END, p_alias, a.attnum),
                   ', ' ORDER BY k.ordinality))
            FROM lease.key_of(p_relation) WITH ORDINALITY k
            JOIN pg_attribute a ON a.attrelid = p_relation AND a.attname = k.name);
END
$$;

-- The SET clauses under which an id is the same in every session. The usual key types need none.
CREATE OR REPLACE FUNCTION lease.text_of_id_settings(p_relation regclass) RETURNS text
LANGUAGE plpgsql STABLE AS $$
BEGIN
  IF EXISTS (SELECT FROM lease.key_of(p_relation) k
              WHERE k.type NOT IN ('smallint', 'integer', 'bigint', 'numeric',
                                   'uuid', 'text', 'character varying')) THEN
    RETURN 'SET datestyle = ''ISO, YMD'' SET timezone = ''UTC'' SET intervalstyle = postgres '
           'SET extra_float_digits = 1 SET bytea_output = hex';
  END IF;
  RETURN '';
END
$$;

-- The join of a member's row r<no> with its parent's, by the foreign key's own operator and collation.
CREATE OR REPLACE FUNCTION lease.text_of_link(m lease.guard_member) RETURNS text
LANGUAGE plpgsql STABLE AS $$
DECLARE
  p constant lease.guard_member := lease.member(m.type, m.parent_no);
  target constant lease.guard_member := CASE m.role WHEN 'child' THEN p ELSE m END;
  source constant lease.guard_member := CASE m.role WHEN 'child' THEN m ELSE p END;
BEGIN
  RETURN (SELECT string_agg(concat(
                   lease.text_of_column('r' || target.no, t),
                   format(' OPERATOR(%s.%s) ', o.oprnamespace::regnamespace, o.oprname),
                   lease.text_of_column('r' || source.no, s),
                   CASE WHEN y.typtype <> 'p' THEN '::' || format_type(y.oid, -1) END,
                   CASE WHEN t.attcollation <> s.attcollation THEN ' COLLATE ' || t.attcollation::regcollation END),
                   ' AND ')
            FROM lease.member_link(m) k JOIN pg_operator o ON o.oid = k.equals JOIN pg_type y ON y.oid = o.oprright
            JOIN pg_attribute t ON t.attrelid = target.relation
                               AND t.attnum = CASE m.role WHEN 'child' THEN k.parents ELSE k.own END
            JOIN pg_attribute s ON s.attrelid = source.relation
                               AND s.attnum = CASE m.role WHEN 'child' THEN k.own ELSE k.parents END);
END
$$;

-- The columns that decide which resources a row belongs to.
CREATE OR REPLACE FUNCTION lease.text_of_link_columns(m lease.guard_member, p_alias text) RETURNS text
LANGUAGE plpgsql STABLE AS $$
BEGIN
  RETURN (SELECT string_agg(format('%s.c%s', p_alias, a.attnum), ', ' ORDER BY a.attnum) FROM pg_attribute a
           WHERE a.attrelid = m.relation
             AND CASE WHEN m.no = 0 THEN a.attname = ANY (lease.key_names(m.relation))
                      ELSE a.attnum IN (SELECT k.own FROM lease.member_link(m) k) END);
END
$$;

-- A child finds its resource one table at a time, and locks each row between so that it cannot move to another one.
-- The resource's own row is locked only if its id could change while the foreign key stays.
-- A parent is missing if this transaction has deleted it, which its own trigger checks, or under a deferred foreign
-- key, when any transaction may still insert it.
CREATE OR REPLACE FUNCTION lease.text_of_child_ids(m lease.guard_member) RETURNS text
LANGUAGE plpgsql STABLE AS $$
DECLARE
  p constant lease.guard_member := lease.member(m.type, m.parent_no);
BEGIN
  RETURN format($body$
DECLARE
  v_parent %1$s;
BEGIN
  SELECT * INTO v_parent FROM %1$s r%2$s WHERE %3$s %4$s;
  IF FOUND THEN
    RETURN %5$s(v_parent, p_is_new);
  ELSIF p_is_new AND num_nulls(%6$s) = 0 THEN
    PERFORM lease.hold_starts(%7$L);
    RETURN %8$s($1, false);
  END IF;
  RETURN '{}'::text[];
END$body$, lease.member_object(p), p.no, lease.text_of_link(m),
    CASE WHEN p.no > 0 THEN 'FOR SHARE' WHEN NOT lease.links_to_id(m) THEN 'FOR KEY SHARE' END,
    lease.member_object(p, 'ids'), lease.text_of_link_columns(m, 'r' || m.no), m.type, lease.member_object(m, 'ids'));
END
$$;

-- Whether the foreign key of a direct child determines the id of its resource.
CREATE OR REPLACE FUNCTION lease.links_to_id(m lease.guard_member) RETURNS boolean
LANGUAGE plpgsql STABLE AS $$
BEGIN
  RETURN (SELECT bool_and(k.is_exact AND a.attnum IN (SELECT l.parents FROM lease.member_link(m) l))
            FROM lease.member(m.type, 0) p CROSS JOIN LATERAL lease.key_of(p.relation) k
            JOIN pg_attribute a ON a.attrelid = p.relation AND a.attname = k.name);
END
$$;

-- Any transaction can link a shared row to a further resource, so its edit keeps all starts out.
CREATE OR REPLACE FUNCTION lease.text_of_shared_ids(m lease.guard_member) RETURNS text
LANGUAGE plpgsql STABLE AS $$
DECLARE
  v_views text[];
  v_links text[];
BEGIN
  WHILE m.no > 0 LOOP
    v_links := v_links || lease.text_of_link(m);
    m := lease.member(m.type, m.parent_no);
    v_views := v_views || format('%s r%s', lease.member_object(m), m.no);
  END LOOP;
  RETURN format($body$
BEGIN
  PERFORM lease.hold_starts(%L);
  RETURN ARRAY(SELECT DISTINCT unnest(%s(r0, false)) FROM %s WHERE %s ORDER BY 1);
END$body$, m.type, lease.member_object(m, 'ids'), array_to_string(v_views, ', '), array_to_string(v_links, ' AND '));
END
$$;

-- The side row goes with its row, unless the same statement has given that id to another row.
CREATE OR REPLACE FUNCTION lease.text_of_side_row_removal(m lease.guard_member) RETURNS text
LANGUAGE plpgsql STABLE AS $$
BEGIN
  RETURN (SELECT format($body$IF NOT v_old <@ v_new THEN
    PERFORM lease.delete_side_row(%L, v_old[1]) WHERE NOT EXISTS (SELECT FROM %s t WHERE %s AND %s(t, false) = v_old);
  END IF;$body$, m.type, lease.member_object(m),
                 string_agg(concat_ws(' ', lease.text_of_column('t', a), k.equals, lease.text_of_column('o', a)),
                            ' AND '),
                 lease.member_object(m, 'ids'))
            FROM lease.key_of(m.relation) k JOIN pg_attribute a ON a.attrelid = m.relation AND a.attname = k.name);
END
$$;

-- v_old and v_new: the resources that the row belongs to before and after the edit. Values are compared byte by byte,
-- and here rather than in a WHEN clause, which PostgreSQL would parse again for each statement.
CREATE OR REPLACE FUNCTION lease.text_of_trigger(m lease.guard_member) RETURNS text
LANGUAGE plpgsql STABLE AS $$
BEGIN
  RETURN format($body$
DECLARE
  o %1$s;
  n %1$s;
  v_old text[] := '{}'::text[];
  v_new text[] := '{}'::text[];
  v_id text;
  v_fence bigint;
BEGIN
  IF TG_OP = 'UPDATE' THEN
    o := %2$s(OLD);
    n := %2$s(NEW);
    IF %4$s THEN
      RETURN NULL;
    END IF;
    v_old := %3$s(o, false);
    v_new := CASE WHEN record_image_eq(ROW(%8$s), ROW(%9$s)) THEN v_old ELSE %3$s(n, true) END;
  ELSIF TG_OP = 'INSERT' THEN
    v_new := %3$s(%2$s(NEW), true);
  ELSIF TG_OP = 'DELETE' THEN
    o := %2$s(OLD);
    v_old := %3$s(o, false);
  ELSE
    PERFORM lease.refuse_truncate(%5$L, TG_TABLE_SCHEMA, TG_TABLE_NAME);
  END IF;
  FOREACH v_id IN ARRAY CASE WHEN v_old = v_new THEN v_old ELSE v_old || v_new END LOOP
    FOREACH v_fence IN ARRAY lease.lock_for_edit(%5$L, v_id, %6$s = 0 AND v_id <> ALL (v_old)) LOOP
      PERFORM lease.check_side_edit(%5$L, %6$s, v_id, v_fence, TG_OP, OLD, NEW, %6$s = 0 AND v_id <> ALL (v_new));
    END LOOP;
  END LOOP;
  %7$s
  RETURN NULL;
END$body$, lease.member_object(m), lease.member_object(m, 'row'), lease.member_object(m, 'ids'),
    CASE WHEN m.columns IS NULL THEN 'OLD *= NEW' ELSE 'o *= n' END, m.type, m.no,
    CASE WHEN m.no = 0 THEN lease.text_of_side_row_removal(m) END,
    lease.text_of_link_columns(m, 'o'), lease.text_of_link_columns(m, 'n'));
END
$$;

RESET ROLE;
