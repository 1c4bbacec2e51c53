SET LOCAL ROLE lease_owner;

-- The tables of a guard with side rows. A member is bound to the names that were declared. Where no table or column has
-- such a name any more, it follows the rename. Callers have pinned the search_path.

CREATE OR REPLACE FUNCTION lease.member(p_type text, p_no int) RETURNS lease.guard_member
LANGUAGE plpgsql STABLE AS $$
BEGIN
  RETURN (SELECT m FROM lease.guard_member m WHERE m.type = p_type AND m.no = p_no);
END
$$;

-- One of the member's generated functions.
CREATE OR REPLACE FUNCTION lease.member_object(m lease.guard_member, p_suffix text DEFAULT NULL) RETURNS text
LANGUAGE sql STABLE AS $$
  SELECT format('lease_stamp.%I', concat_ws('.', m.type, m.no, p_suffix))
$$;

-- The name of its row trigger. The others have their event after it, as in '.truncate'.
CREATE OR REPLACE FUNCTION lease.member_trigger(m lease.guard_member) RETURNS text
LANGUAGE sql STABLE AS $$ SELECT concat_ws('.', 'lease_guard', m.type, m.no) $$;

-- The table that applications reach under the member's name, which need not be the one with the triggers.
-- NULL if it is gone.
CREATE OR REPLACE FUNCTION lease.present_table(m lease.guard_member) RETURNS regclass
LANGUAGE plpgsql STABLE AS $$
BEGIN
  RETURN coalesce((SELECT c.oid FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
                    WHERE c.relname = m.table_name AND n.nspname = m.schema_name AND c.relkind IN ('r', 'p')),
                  (SELECT c.oid FROM pg_class c WHERE c.oid = m.relation));
END
$$;

-- What declared columns are called now; NULL for one that is gone.
CREATE OR REPLACE FUNCTION lease.present_names(m lease.guard_member, p_declared text[]) RETURNS text[]
LANGUAGE plpgsql STABLE AS $$
BEGIN
  IF p_declared IS NULL THEN
    RETURN NULL;
  END IF;
  RETURN ARRAY(
    SELECT (SELECT a.attname::text FROM pg_attribute a
             WHERE a.attrelid = m.relation AND a.attnum > 0 AND NOT a.attisdropped
               AND (a.attname = d OR a.attname = m.bound -> d ->> 'name'
                    OR m.bound_oid = a.attrelid AND a.attnum = (m.bound -> d ->> 'no')::int)
             ORDER BY a.attname = d DESC, a.attname = m.bound -> d ->> 'name' DESC LIMIT 1)
      FROM unnest(p_declared) d);
END
$$;

-- The declared columns that decide which resources its rows, and the rows below them, belong to.
CREATE OR REPLACE FUNCTION lease.link_columns(m lease.guard_member) RETURNS text[]
LANGUAGE plpgsql STABLE AS $$
BEGIN
  RETURN ARRAY(SELECT unnest(m.own_columns)
               UNION SELECT unnest(g.key_columns) FROM lease.guarded g WHERE g.type = m.type AND m.no = 0
               UNION SELECT unnest(x.parent_columns) FROM lease.guard_member x
                      WHERE x.type = m.type AND x.parent_no = m.no
               ORDER BY 1);
END
$$;

-- The columns that are guarded without being listed: the primary key and the links to other members.
CREATE OR REPLACE FUNCTION lease.structural_columns(m lease.guard_member) RETURNS text[]
LANGUAGE plpgsql STABLE AS $$
BEGIN
  RETURN lease.key_names(m.relation) || lease.present_names(m, lease.link_columns(m));
END
$$;

-- The columns that the member's trigger compares, in the table's order.
CREATE OR REPLACE FUNCTION lease.watched_columns(m lease.guard_member) RETURNS text[]
LANGUAGE plpgsql STABLE AS $$
DECLARE
  v_listed constant text[] := CASE WHEN m.columns IS NOT NULL
                                   THEN lease.present_names(m, m.columns) || lease.structural_columns(m) END;
BEGIN
  RETURN ARRAY(SELECT c FROM unnest(lease.column_names(m.relation)) c WHERE v_listed IS NULL OR c = ANY (v_listed));
END
$$;

-- The pairs of columns that link a member to its parent, by their present names.
CREATE OR REPLACE FUNCTION lease.link_pairs(m lease.guard_member) RETURNS TABLE (own text, parents text)
LANGUAGE sql STABLE AS $$
  SELECT * FROM unnest(lease.present_names(m, m.own_columns),
                       lease.present_names(lease.member(m.type, m.parent_no), m.parent_columns))
$$;

-- Whether a validated foreign key makes sure that each row of a child has its parent.
CREATE OR REPLACE FUNCTION lease.is_enforced(m lease.guard_member) RETURNS boolean
LANGUAGE sql STABLE AS $$
  SELECT EXISTS (
    SELECT FROM pg_constraint f
     WHERE f.conrelid = m.relation AND f.confrelid = (lease.member(m.type, m.parent_no)).relation AND f.convalidated
       AND ARRAY(SELECT ROW(u.own, u.parents)::text FROM unnest(f.conkey, f.confkey) u (own, parents) ORDER BY 1)
         = ARRAY(SELECT ROW((lease.column_of(f.conrelid, k.own)).attnum,
                            (lease.column_of(f.confrelid, k.parents)).attnum)::text
                   FROM lease.link_pairs(m) k ORDER BY 1))
$$;

-- The types whose equal values are spelled alike; NULL for any other column.
CREATE OR REPLACE FUNCTION lease.spelling_of(p_relation oid, p_column text) RETURNS text
LANGUAGE plpgsql STABLE AS $$
BEGIN
  RETURN (SELECT CASE WHEN t IN ('smallint', 'integer', 'bigint') THEN 'integer'
                      WHEN t = 'uuid' THEN t
                      WHEN t IN ('text', 'character varying')
                           AND (SELECT c.collisdeterministic FROM pg_collation c
                                 WHERE c.oid = (lease.column_of(p_relation, p_column)).attcollation) THEN 'text' END
            FROM lease.column_type(p_relation, p_column) t);
END
$$;

-- The columns of the member's own rows that spell their resource's id. NULL if it has to be looked up.
CREATE OR REPLACE FUNCTION lease.id_columns(m lease.guard_member) RETURNS text[]
LANGUAGE plpgsql STABLE AS $$
DECLARE
  v_root constant regclass := (lease.member(m.type, 0)).relation;
BEGIN
  IF m.no = 0 THEN
    RETURN lease.key_names(v_root);
  ELSIF m.parent_no = 0 AND m.role = 'child' AND cardinality(m.own_columns) = cardinality(lease.key_names(v_root)) THEN
    RETURN (SELECT array_agg(k.own ORDER BY r.n)
              FROM unnest(lease.key_names(v_root)) WITH ORDINALITY r (name, n)
              JOIN lease.link_pairs(m) k ON k.parents = r.name
             WHERE lease.spelling_of(m.relation, k.own) = lease.spelling_of(v_root, r.name)
            HAVING count(*) = cardinality(m.own_columns));
  END IF;
  RETURN NULL;
END
$$;

-- How an edit finds its resources:
--   spelled    from the row itself
--   looked_up  through the rows above it, of which there is at most one on each level
--   shared     through any number of rows, to which other transactions can add
CREATE OR REPLACE FUNCTION lease.access_of(m lease.guard_member) RETURNS text
LANGUAGE plpgsql STABLE AS $$
DECLARE
  p lease.guard_member;
BEGIN
  IF lease.id_columns(m) IS NOT NULL THEN
    RETURN 'spelled';
  END IF;
  WHILE lease.id_columns(m) IS NULL LOOP
    p := lease.member(m.type, m.parent_no);
    IF m.is_shared OR NOT EXISTS (
         SELECT FROM pg_index i
          WHERE i.indrelid = p.relation AND i.indisunique AND i.indisvalid AND i.indimmediate AND i.indpred IS NULL
            AND (i.indkey::int2[])[0:i.indnkeyatts - 1]
                <@ ARRAY(SELECT (lease.column_of(p.relation, k.parents)).attnum FROM lease.link_pairs(m) k)) THEN
      RETURN 'shared';
    END IF;
    m := p;
  END LOOP;
  RETURN 'looked_up';
END
$$;

-- Notes which columns the generated code names, so that they can be followed through renames.
CREATE OR REPLACE FUNCTION lease.bind_members(p_type text) RETURNS void
LANGUAGE sql AS $$
  UPDATE lease.guard_member m SET bound_oid = m.relation, bound = (
    SELECT jsonb_object_agg(d, jsonb_build_object('name', a.attname, 'no', a.attnum))
      FROM unnest(m.columns || lease.link_columns(m) || lease.key_names(m.relation)) d,
           lease.column_of(m.relation, (lease.present_names(m, ARRAY[d]))[1]) a)
   WHERE m.type = p_type
$$;

-- Declares the present names. A member whose table is gone is taken out, and so is a listed column that is gone.
CREATE OR REPLACE FUNCTION lease.adopt_present_names(p_type text) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  DELETE FROM lease.guard_member m WHERE m.type = p_type AND m.no > 0 AND lease.present_table(m) IS NULL;
  UPDATE lease.guard_member m SET (relation, schema_name, table_name) = (c.oid, n.nspname, c.relname)
    FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
   WHERE m.type = p_type AND c.oid = lease.present_table(m);
  UPDATE lease.guard_member m
     SET columns = array_remove(lease.present_names(m, m.columns), NULL),
         own_columns = lease.present_names(m, m.own_columns), parent_columns = q.parent_columns
    FROM (SELECT x.no, lease.present_names(lease.member(x.type, x.parent_no), x.parent_columns) AS parent_columns
            FROM lease.guard_member x WHERE x.type = p_type) q
   WHERE m.type = p_type AND m.no = q.no;
  UPDATE lease.guarded g SET relation = m.relation, key_columns = coalesce(lease.key_names(m.relation), g.key_columns)
    FROM lease.member(p_type, 0) m WHERE g.type = p_type;
END
$$;

RESET ROLE;
