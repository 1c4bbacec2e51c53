SET LOCAL ROLE lease_owner;

-- The tables of a guard with side rows, and the foreign keys between them. Callers have pinned the search_path.

CREATE OR REPLACE FUNCTION lease.member(p_type text, p_no int) RETURNS lease.guard_member
LANGUAGE sql STABLE AS $$
  SELECT * FROM lease.guard_member m WHERE m.type = p_type AND m.no = p_no
$$;

-- The member's generated view or, with a suffix, one of its functions.
CREATE OR REPLACE FUNCTION lease.member_object(m lease.guard_member, p_suffix text DEFAULT NULL) RETURNS text
LANGUAGE sql STABLE AS $$
  SELECT format('lease_stamp.%I', concat_ws('.', m.type, m.no, p_suffix))
$$;

-- The pairs of columns that link a member to its parent.
CREATE OR REPLACE FUNCTION lease.member_link(m lease.guard_member)
RETURNS TABLE (own smallint, parents smallint, equals oid) LANGUAGE sql STABLE AS $$
  SELECT CASE m.role WHEN 'child' THEN u.referencing ELSE u.referenced END,
         CASE m.role WHEN 'child' THEN u.referenced ELSE u.referencing END, u.equals
    FROM lease.member(m.type, m.parent_no) p
    JOIN pg_constraint f ON f.conname = m.foreign_key
     AND f.conrelid = CASE m.role WHEN 'child' THEN m.relation ELSE p.relation END
     AND f.confrelid = CASE m.role WHEN 'child' THEN p.relation ELSE m.relation END
   CROSS JOIN LATERAL unnest(f.conkey, f.confkey, f.conpfeqop) u (referencing, referenced, equals)
$$;

-- The columns that are guarded without being listed: the primary key and the links to other members.
CREATE OR REPLACE FUNCTION lease.structural_columns(m lease.guard_member) RETURNS text[]
LANGUAGE plpgsql STABLE AS $$
BEGIN
  RETURN lease.key_names(m.relation) || ARRAY(
    SELECT a.attname::text FROM pg_attribute a
     WHERE a.attrelid = m.relation
       AND a.attnum IN (SELECT k.own FROM lease.member_link(m) k
                        UNION SELECT k.parents FROM lease.guard_member x, lease.member_link(x) k
                               WHERE x.type = m.type AND x.parent_no = m.no));
END
$$;

-- The columns that the member's trigger compares, by their present names. Its view has followed any rename.
CREATE OR REPLACE FUNCTION lease.watched_columns(m lease.guard_member) RETURNS text[]
LANGUAGE plpgsql STABLE AS $$
BEGIN
  RETURN ARRAY(
    SELECT a.attname::text FROM pg_attribute a
     WHERE a.attrelid = m.relation AND a.attnum > 0 AND NOT a.attisdropped
       AND (m.columns IS NULL OR a.attnum IN (
             SELECT d.refobjsubid
               FROM pg_rewrite w JOIN pg_depend d ON d.classid = 'pg_rewrite'::regclass AND d.objid = w.oid
              WHERE w.ev_class = to_regclass(lease.member_object(m)) AND d.refobjid = m.relation))
     ORDER BY a.attnum);
END
$$;

-- The listed columns after renames and drops.
CREATE OR REPLACE FUNCTION lease.listed_columns(m lease.guard_member) RETURNS text[]
LANGUAGE plpgsql STABLE AS $$
DECLARE
  v_watched constant text[] := lease.watched_columns(m);
BEGIN
  IF m.columns IS NULL OR m.columns <@ v_watched THEN
    RETURN m.columns;
  END IF;
  RETURN ARRAY(SELECT a.attname::text FROM pg_attribute a
                WHERE a.attrelid = m.relation AND NOT a.attisdropped
                  AND (a.attname = ANY (m.columns)
                       OR a.attname = ANY (v_watched) AND a.attname <> ALL (lease.structural_columns(m)))
                ORDER BY a.attnum);
END
$$;

-- Adds a table through each foreign key that links it to a member and is not followed yet. False if there is none.
-- Links to shared members count only if there is no other: they would freeze far more rows.
CREATE OR REPLACE FUNCTION lease.attach_member(p_type text, p_table regclass, p_role text, p_columns text[],
  p_foreign_key name)
RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
  PERFORM lease.assert_watchable(p_table);
  IF p_columns IS NOT NULL THEN
    PERFORM lease.assert_columns(p_table, p_columns);
  END IF;
  DELETE FROM lease.guard_ignored i WHERE i.type = p_type AND i.relation = p_table;
  INSERT INTO lease.guard_member (type, no, parent_no, role, relation, foreign_key, is_shared, columns)
  SELECT p_type, (SELECT max(x.no) FROM lease.guard_member x WHERE x.type = p_type)
                 + row_number() OVER (ORDER BY k.parent_no, k.foreign_key),
         k.parent_no, p_role, p_table, k.foreign_key, k.is_shared, p_columns
    FROM (SELECT * FROM lease.open_links o
           WHERE o.type = p_type AND o.relation = p_table AND o.role = p_role
             AND o.foreign_key = coalesce(p_foreign_key, o.foreign_key)
           ORDER BY o.is_shared FETCH FIRST ROW WITH TIES) k;
  RETURN FOUND;
END
$$;

CREATE OR REPLACE FUNCTION lease.refuse_unlinked(p_type text, p_table regclass, p_role text) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  PERFORM lease.refuse_guard(
    format('%s cannot be a %s of %s: no unguarded foreign key links them', p_table, p_role, p_type),
    'A child has a foreign key to a table of the guard; a reference is the target of one. Add the tables between too.');
END
$$;

-- Attaches tables given in any order. A table follows those that it can be reached through, unless they form a cycle.
CREATE OR REPLACE FUNCTION lease.attach_members(p_type text, p_children regclass[], p_references regclass[])
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
  link record;
BEGIN
  WHILE p_children || p_references <> '{}' LOOP
    SELECT o.relation, o.role INTO link
      FROM lease.open_links o
      JOIN (VALUES ('child', p_children), ('reference', p_references)) w (role, tables) USING (role)
     WHERE o.type = p_type AND o.relation = ANY (w.tables)
     ORDER BY o.role,
              EXISTS (SELECT FROM pg_constraint f
                       WHERE f.conrelid <> f.confrelid AND ARRAY[f.conrelid, f.confrelid]::regclass[] <@ w.tables
                         AND o.relation = CASE o.role WHEN 'child' THEN f.conrelid ELSE f.confrelid END), o.relation;
    IF NOT FOUND THEN
      PERFORM lease.refuse_unlinked(p_type, (p_children || p_references)[1],
                                    CASE WHEN p_children <> '{}' THEN 'child' ELSE 'reference' END);
    END IF;
    PERFORM lease.attach_member(p_type, link.relation, link.role, NULL, NULL);
    IF link.role = 'child' THEN
      p_children := array_remove(p_children, link.relation);
    ELSE
      p_references := array_remove(p_references, link.relation);
    END IF;
  END LOOP;
END
$$;

RESET ROLE;
