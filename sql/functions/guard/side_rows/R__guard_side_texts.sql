SET LOCAL ROLE lease_owner;

-- The functions that are generated for each member. They name tables and columns only in their bodies, so PostgreSQL
-- records no dependency and refuses no migration. If a migration makes a body fail, the edit goes through
-- lease.check_unknown_edit, and the next start generates the functions again. A member's row is called r<no>.
-- The triggers' function is in R__guard_side_triggers.sql.

-- A column, cast to the type below its domains.
CREATE OR REPLACE FUNCTION lease.text_of_column(p_relation oid, p_alias text, p_column text) RETURNS text
LANGUAGE plpgsql STABLE AS $$
BEGIN
  RETURN (SELECT format('%s.%I', p_alias, p_column)
                 || CASE WHEN t = 'character varying' THEN '::text'
                         WHEN t::regtype <> (lease.column_of(p_relation, p_column)).atttypid THEN '::' || t ELSE '' END
            FROM lease.column_type(p_relation, p_column) t);
END
$$;

CREATE OR REPLACE FUNCTION lease.text_of_list(p_alias text, p_columns text[]) RETURNS text
LANGUAGE sql STABLE AS $$
  SELECT string_agg(format('%s.%I', p_alias, c), ', ') FROM unnest(p_columns) c
$$;

-- The id that a row spells; NULL for a child without a parent. The values go through no cast that a user could define.
CREATE OR REPLACE FUNCTION lease.text_of_id(m lease.guard_member, p_alias text) RETURNS text
LANGUAGE sql STABLE AS $$
  SELECT format(CASE m.no WHEN 0 THEN '%2$s' ELSE 'CASE WHEN num_nulls(%s) = 0 THEN %s END' END,
                lease.text_of_list(p_alias, lease.id_columns(m)),
                format('concat_ws('':'', %s)', string_agg(
                  format(CASE (lease.column_of(m.relation, c)).atttypid WHEN 'bpchar'::regtype THEN 'rtrim(%s.%I::text)'
                              ELSE '%s.%I' END || CASE WHEN (lease.column_of(m.relation, c)).attcollation <> 0
                                                       THEN ' COLLATE "C"' ELSE '' END, p_alias, c), ', ')))
         || ' COLLATE "C"'
    FROM unnest(lease.id_columns(m)) c
$$;

-- The join of a member's row with its parent's, by the operator and collation of the side that is referred to.
CREATE OR REPLACE FUNCTION lease.text_of_link(m lease.guard_member) RETURNS text
LANGUAGE plpgsql STABLE AS $$
DECLARE
  p constant lease.guard_member := lease.member(m.type, m.parent_no);
  target constant lease.guard_member := CASE m.role WHEN 'child' THEN p ELSE m END;
  source constant lease.guard_member := CASE m.role WHEN 'child' THEN m ELSE p END;
BEGIN
  RETURN (SELECT string_agg(concat_ws(' ',
                   lease.text_of_column(target.relation, 'r' || target.no, t.attname),
                   lease.equals_of(lease.column_type(target.relation, t.attname)::regtype),
                   lease.text_of_column(source.relation, 'r' || source.no, s.attname),
                   CASE lease.column_type(target.relation, t.attname) WHEN 'bpchar' THEN '::bpchar' END,
                   CASE WHEN t.attcollation <> s.attcollation AND 0 NOT IN (t.attcollation, s.attcollation)
                        THEN 'COLLATE ' || t.attcollation::regcollation END), ' AND ')
            FROM lease.link_pairs(m) k,
                 lease.column_of(target.relation, CASE m.role WHEN 'child' THEN k.parents ELSE k.own END) t,
                 lease.column_of(source.relation, CASE m.role WHEN 'child' THEN k.own ELSE k.parents END) s);
END
$$;

-- The condition under which r0 is the row with the id i. The last part of an id may have colons of its own. A key of a
-- user's type is read by its input function, not by a cast.
CREATE OR REPLACE FUNCTION lease.text_of_lookup(root lease.guard_member) RETURNS text
LANGUAGE sql STABLE AS $$
  SELECT string_agg(concat_ws(' ', lease.text_of_column(root.relation, 'r0', k.name), lease.equals_of(y.oid),
           format(CASE y.typnamespace WHEN 'pg_catalog'::regnamespace THEN '%s::%s'
                       ELSE '(SELECT x.v FROM jsonb_to_record(jsonb_build_object(''v'', %s)) x (v %s))' END,
                  CASE WHEN k.n < cardinality(lease.key_names(root.relation)) THEN format('split_part(i, '':'', %s)', k.n)
                       WHEN k.n = 1 THEN 'i'
                       ELSE format('array_to_string((string_to_array(i, '':''))[%s:], '':'')', k.n) END,
                  format_type(y.oid, -1)),
           'COLLATE ' || nullif((lease.column_of(root.relation, k.name)).attcollation, 0)::regcollation), ' AND ')
         || format(' AND %s = i', lease.text_of_id(root, 'r0'))
    FROM unnest(lease.key_names(root.relation)) WITH ORDINALITY k (name, n)
    JOIN pg_type y ON y.oid = lease.column_type(root.relation, k.name)::regtype
$$;

-- The body of "<type>.0.absent": the least of the ids that no row has. Most keys can be counted in one index scan.
CREATE OR REPLACE FUNCTION lease.text_of_absent(root lease.guard_member) RETURNS text
LANGUAGE plpgsql STABLE AS $$
DECLARE
  v_key constant text[] := lease.key_names(root.relation);
BEGIN
  RETURN format($body$
BEGIN
  PERFORM lease.assert_tables(ARRAY[%1$L]::regclass[]);%2$s
  RETURN (SELECT min(i COLLATE "C") FROM unnest($1) i WHERE NOT EXISTS (SELECT FROM %1$s r0 WHERE %3$s));
END$body$, root.relation,
    CASE WHEN cardinality(v_key) = 1 AND lease.spelling_of(root.relation, v_key[1]) IN ('integer', 'uuid') THEN format($body$
  IF $1::%1$s[]::text[] = $1 AND cardinality($1) = (SELECT count(*) FROM %2$s r0 WHERE %3$s = ANY ($1::%1$s[])) THEN
    RETURN NULL;
  END IF;$body$, lease.column_type(root.relation, v_key[1]), root.relation,
                 lease.text_of_column(root.relation, 'r0', v_key[1])) END,
    lease.text_of_lookup(root));
END
$$;

-- The body of "<type>.<no>.ids": the resources of a row. It joins upward until a row spells its id.
CREATE OR REPLACE FUNCTION lease.text_of_ids(m lease.guard_member) RETURNS text
LANGUAGE plpgsql STABLE AS $$
DECLARE
  v_tables text[];
  v_aliased text[];
  v_links text[];
BEGIN
  IF lease.id_columns(m) IS NOT NULL THEN
    RETURN format('BEGIN RETURN ARRAY[%s]; END', lease.text_of_id(m, 'r' || m.no));
  END IF;
  WHILE lease.id_columns(m) IS NULL LOOP
    v_links := v_links || lease.text_of_link(m);
    m := lease.member(m.type, m.parent_no);
    v_tables := v_tables || m.relation::text;
    v_aliased := v_aliased || format('%s r%s', m.relation, m.no);
  END LOOP;
  RETURN format($body$
BEGIN
  PERFORM lease.assert_tables(%L);
  RETURN ARRAY(SELECT DISTINCT %s FROM %s WHERE %s ORDER BY 1);
END$body$, v_tables, lease.text_of_id(m, 'r' || m.no), array_to_string(v_aliased, ', '),
    array_to_string(v_links, ' AND '));
END
$$;

-- The query for the number and a sum of hashes of a member's rows: of those that belong to the ids in $1, or of all.
CREATE OR REPLACE FUNCTION lease.text_of_digest(m lease.guard_member, p_is_whole boolean) RETURNS text
LANGUAGE plpgsql STABLE AS $$
DECLARE
  step lease.guard_member := m;
  v_tables text[] := CASE WHEN NOT p_is_whole THEN ARRAY['unnest($1) i'] END;
  v_conditions text[] := CASE WHEN NOT p_is_whole THEN ARRAY[lease.text_of_lookup(lease.member(m.type, 0))] END;
BEGIN
  WHILE step.no > 0 AND (NOT p_is_whole OR step.is_shared) LOOP   -- a whole table has the children without a parent
    v_conditions := v_conditions || lease.text_of_link(step);
    step := lease.member(m.type, step.parent_no);
    v_tables := v_tables || format('%s r%s', step.relation, step.no);
  END LOOP;
  RETURN format($sql$
    SELECT concat(count(*), ' ', sum(('x' || encode(substr(sha256(convert_to(concat(ROW(%s)), 'UTF8')), 1, 8), 'hex'))::bit(64)::bigint))
      FROM %s r%s %s$sql$, lease.text_of_list('r' || m.no, lease.watched_columns(m)), m.relation, m.no,
    'WHERE EXISTS (SELECT FROM ' || array_to_string(v_tables, ', ') || ' WHERE ' || array_to_string(v_conditions, ' AND ') || ')');
END
$$;

RESET ROLE;
