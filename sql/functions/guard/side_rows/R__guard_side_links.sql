SET LOCAL ROLE lease_owner;

-- Adds related tables to a guard, through foreign keys (lease.open_links) or named columns.

CREATE OR REPLACE FUNCTION lease.add_member(p_type text, p_parent_no int, p_link lease.named_link, p_foreign_key name,
  p_columns text[])
RETURNS void LANGUAGE plpgsql AS $$
BEGIN
  PERFORM lease.assert_watchable(p_link.relation);
  IF p_columns IS NOT NULL THEN
    PERFORM lease.assert_columns(p_link.relation, p_columns);
  END IF;
  DELETE FROM lease.guard_ignored i WHERE i.type = p_type AND i.relation = p_link.relation AND i.link = '';
  INSERT INTO lease.guard_member (type, no, parent_no, role, relation, foreign_key, is_shared, columns, schema_name,
                                  table_name, own_columns, parent_columns)
  SELECT p_type, (SELECT max(x.no) + 1 FROM lease.guard_member x WHERE x.type = p_type), p_parent_no, p_link.role,
         p_link.relation, p_foreign_key, p_link.role = 'reference' OR (lease.member(p_type, p_parent_no)).is_shared,
         p_columns, n.nspname, c.relname, p_link.columns, p_link.parent_columns
    FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace WHERE c.oid = p_link.relation;
END
$$;

-- Adds a table through each of its open foreign keys. False if there is none. Links to shared members count only if
-- there is no other, because they freeze far more rows; they stay listed as open.
CREATE OR REPLACE FUNCTION lease.follow_foreign_keys(p_type text, p_table regclass, p_role text, p_columns text[],
  p_foreign_key name)
RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
  o record;
BEGIN
  FOR o IN SELECT * FROM lease.open_links k
            WHERE k.type = p_type AND k.relation = coalesce(pg_partition_root(p_table), p_table) AND k.role = p_role
              AND k.foreign_key = coalesce(p_foreign_key, k.foreign_key)
            ORDER BY k.is_shared FETCH FIRST ROW WITH TIES LOOP
    PERFORM lease.add_member(p_type, o.parent_no, (o.role, o.relation, o.own_columns, o.parent, o.parent_columns),
                             o.foreign_key, p_columns);
  END LOOP;
  RETURN FOUND;
END
$$;

-- A link for lease.add_guard and lease.guard_linked, where no foreign key is declared: p_columns of p_table equal
-- p_parent_columns of p_parent, which is in the guard. By default, those are the guarded table and its primary key.
CREATE OR REPLACE FUNCTION lease.link(p_table regclass, p_columns text[], p_parent regclass DEFAULT NULL,
  p_parent_columns text[] DEFAULT NULL, p_role text DEFAULT 'child')
RETURNS lease.named_link LANGUAGE sql IMMUTABLE SET search_path = pg_catalog, pg_temp AS $$
  SELECT p_role, p_table, p_columns, p_parent, p_parent_columns
$$;

-- The same from leasectl's text: table(columns), or table(columns)=parent(columns). Names are written as in SQL, and
-- tables are found on the caller's search_path.
CREATE OR REPLACE FUNCTION lease.parse_link(p_text text, p_role text) RETURNS lease.named_link
LANGUAGE plpgsql STABLE AS $$
DECLARE
  v_side constant text := '((?:"[^"]*"|[^"()=])+)\(((?:"[^"]*"|[^"()=])+)\)';
  v_name constant text := '(?:"[^"]*"|[^",])+';
  v_parts constant text[] := regexp_match(p_text, format('^%1$s(?:\s*=%1$s)?$', v_side));
BEGIN
  IF v_parts IS NULL THEN
    PERFORM lease.refuse_guard(format('invalid link: %s', p_text), 'Write it as share(contract_id) or line(bill_id)=bill(id).');
  END IF;
  RETURN lease.link(btrim(v_parts[1])::regclass,
                    (SELECT array_agg((parse_ident(m[1]))[1]) FROM regexp_matches(v_parts[2], v_name, 'g') m),
                    btrim(v_parts[3])::regclass,
                    (SELECT array_agg((parse_ident(m[1]))[1]) FROM regexp_matches(v_parts[4], v_name, 'g') m), p_role);
END
$$;

CREATE OR REPLACE FUNCTION lease.assert_role(p_role text) RETURNS void
LANGUAGE sql AS $$
  SELECT lease.refuse_guard(format('invalid role: %L', p_role), 'Use ''child'' or ''reference''.')
   WHERE coalesce(p_role, '') NOT IN ('child', 'reference')
$$;

-- Adds a table below each member that is the link's parent. False if there is none yet. With p_is_repeated, not
-- below one that the table is already above.
DROP FUNCTION IF EXISTS lease.follow_named_link(text, lease.named_link, text[]);
CREATE OR REPLACE FUNCTION lease.follow_named_link(p_type text, k lease.named_link, p_columns text[],
  p_is_repeated boolean DEFAULT false)
RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
  p lease.guard_member;
BEGIN
  PERFORM lease.assert_role(k.role);
  PERFORM lease.assert_columns(k.relation, k.columns);
  FOR p IN SELECT * FROM lease.guard_member m
            WHERE m.type = p_type AND coalesce(m.relation = k.parent, m.no = 0)
              AND NOT (p_is_repeated AND m.no > 0 AND k.relation = ANY (lease.path_to(p_type, m.parent_no)))
            ORDER BY m.no LOOP
    k.parent_columns := coalesce(k.parent_columns, lease.key_names(p.relation));
    IF cardinality(k.columns) IS DISTINCT FROM cardinality(k.parent_columns) THEN
      PERFORM lease.refuse_guard(
        format('the link from %s names %s columns, and %s has %s', k.relation, cardinality(k.columns), p.relation,
               coalesce(cardinality(k.parent_columns), 0)),
        'Name as many columns on each side. The default on the parent''s side is its primary key.');
    END IF;
    PERFORM lease.assert_columns(p.relation, k.parent_columns);
    PERFORM lease.add_member(p_type, p.no, k, NULL, p_columns) WHERE NOT EXISTS (
      SELECT FROM lease.guard_member m
       WHERE (m.type, m.parent_no, m.role, m.relation, m.own_columns, m.parent_columns)
           = (p_type, p.no, k.role, k.relation, k.columns, k.parent_columns));
  END LOOP;
  RETURN FOUND;
END
$$;

CREATE OR REPLACE FUNCTION lease.refuse_unlinked(p_type text, p_table regclass, p_role text) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  PERFORM lease.refuse_guard(
    format('%s cannot be a %s of %s: no unguarded foreign key links them', p_table, p_role, p_type),
    'A child has a foreign key to a table of the guard; a reference is the target of one. Add the tables between too. '
    'Without a foreign key, name the columns: --child ''share(contract_id)'', or lease.link in SQL.');
END
$$;

-- The tables from the guarded one down to a member.
CREATE OR REPLACE FUNCTION lease.path_to(p_type text, p_no int) RETURNS regclass[]
LANGUAGE sql STABLE AS $$
  WITH RECURSIVE step AS (
    SELECT m.parent_no, m.relation FROM lease.member(p_type, p_no) m
    UNION ALL
    SELECT m.parent_no, m.relation FROM step s JOIN lease.guard_member m ON m.type = p_type AND m.no = s.parent_no)
  SELECT array_agg(s.relation) FROM step s
$$;

-- Follows one more foreign key to a wanted table, if there is one: children first, then references, then children of
-- those. A table that was only read is added in one way and never in a cycle; its other links stay listed as open.
-- A key whose columns the query does not read is followed last, and only to a table that nothing else links.
-- One that a person has dismissed is followed only to a named table that the guard lacks.
DROP FUNCTION IF EXISTS lease.follow_next_link(text, regclass[], regclass[], regclass[]);
CREATE OR REPLACE FUNCTION lease.follow_next_link(p_type text, p_children regclass[], p_references regclass[],
  p_read regclass[], p_reads lease.table_read[])
RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
  members_max constant int := 100;   -- the ways through a dense schema multiply
  o record;
BEGIN
  SELECT k.* INTO o FROM lease.open_links k
   CROSS JOIN LATERAL (SELECT k.relation = ANY (CASE k.role WHEN 'child' THEN p_children ELSE p_references END)) n (is_named)
   CROSS JOIN LATERAL (
     SELECT count(*) AS members, bool_or((m.role, m.is_shared) <> (k.role, true)) AS has_other_way
       FROM lease.guard_member m
      WHERE m.type = p_type AND m.relation = k.relation AND (m.role = k.role OR n.is_named IS NOT TRUE)) had
   CROSS JOIN LATERAL (SELECT n.is_named IS TRUE
                              OR lease.is_link_read(p_reads, k.relation, k.own_columns, k.parent, k.parent_columns)) w (is_wanted)
   WHERE k.type = p_type AND (n.is_named OR k.relation = ANY (p_read))
     AND (n.is_named AND had.members = 0
          OR NOT EXISTS (SELECT FROM lease.guard_ignored i
                          WHERE (i.type, i.relation) = (k.type, k.relation) AND i.link IN ('', k.link) AND NOT i.is_assumed))
     AND (had.members = 0
          OR w.is_wanted AND k.relation <> ALL (lease.path_to(p_type, k.parent_no))
             AND NOT (k.is_shared AND had.has_other_way)
             AND (SELECT count(*) FROM lease.guard_member m WHERE m.type = p_type) < members_max)
   ORDER BY NOT w.is_wanted, k.is_shared, k.role DESC, k.parent_no, k.relation, k.foreign_key LIMIT 1;
  IF NOT FOUND THEN
    RETURN false;
  END IF;
  PERFORM lease.add_member(p_type, o.parent_no, (o.role, o.relation, o.own_columns, o.parent, o.parent_columns),
                           o.foreign_key, NULL);
  RETURN true;
END
$$;

-- Adds tables given in any order. One in p_reads that nothing links is left out; any other is refused.
DROP FUNCTION IF EXISTS lease.attach_members(text, regclass[], regclass[], lease.named_link[], regclass[]);
CREATE OR REPLACE FUNCTION lease.attach_members(p_type text, p_children regclass[], p_references regclass[],
  p_links lease.named_link[], p_reads lease.table_read[])
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
  v_read constant regclass[] := lease.guardable_among(p_reads);
  v_unused lease.named_link[] := ARRAY(
    SELECT w FROM unnest(p_links) w
     WHERE NOT EXISTS (SELECT FROM lease.guard_member m, lease.member(p_type, m.parent_no) p
                        WHERE (m.type, m.role, m.relation, m.own_columns) = (p_type, w.role, w.relation, w.columns)
                          AND coalesce(p.relation = w.parent, p.no = 0)
                          AND m.parent_columns = coalesce(w.parent_columns, lease.key_names(p.relation))));
  v_members int;
  k lease.named_link;
BEGIN
  p_children := ARRAY(SELECT coalesce(pg_partition_root(t), t) FROM unnest(p_children) t);
  p_references := ARRAY(SELECT coalesce(pg_partition_root(t), t) FROM unnest(p_references) t);
  LOOP
    v_members := (SELECT count(*) FROM lease.guard_member m WHERE m.type = p_type);
    FOREACH k IN ARRAY coalesce(p_links, '{}') LOOP   -- again and again, because its parent may get further paths
      IF lease.follow_named_link(p_type, k, NULL, array_position(v_unused, k) IS NULL) THEN
        v_unused := array_remove(v_unused, k);
      END IF;
    END LOOP;
    CONTINUE WHEN v_members < (SELECT count(*) FROM lease.guard_member m WHERE m.type = p_type);
    EXIT WHEN NOT lease.follow_next_link(p_type, p_children, p_references, v_read, p_reads);
  END LOOP;
  PERFORM lease.refuse_guard(format('%s cannot be linked to %s, which is not in the guard', u.relation, u.parent),
                             'Add the tables between too.')
     FROM unnest(v_unused) u;
  PERFORM lease.refuse_unlinked(p_type, t, w.role)
     FROM (VALUES ('child', p_children), ('reference', p_references)) w (role, tables), unnest(w.tables) t
    WHERE NOT EXISTS (SELECT FROM lease.guard_member m WHERE (m.type, m.role, m.relation) = (p_type, w.role, t));
END
$$;

RESET ROLE;
