SET LOCAL ROLE lease_owner;

-- What the catalog says about a user's table, and its rows as text.

-- Every relation that holds rows of a guarded table or passes them on: itself and all of its partitions; and what inherits from it, though it should not.
-- (Not by pg_partition_tree: that locks the tables, and looks to the planner as if there were a thousand of each.) Views call it with their reader's
-- rights and search_path: it needs none of the first, and names everything in full.
CREATE OR REPLACE FUNCTION lease.guard_tree(p_relation regclass) RETURNS SETOF regclass
LANGUAGE sql STABLE AS $$
  WITH RECURSIVE tree AS (
    SELECT p_relation::pg_catalog.oid AS oid
    UNION ALL SELECT h.inhrelid FROM tree t JOIN pg_catalog.pg_inherits h ON h.inhparent OPERATOR(pg_catalog.=) t.oid)
  SELECT t.oid::pg_catalog.regclass FROM tree t
$$;

-- The columns of a table's primary key, in its order (an index may include others).
CREATE OR REPLACE FUNCTION lease.key_names(p_relation oid) RETURNS text[]
LANGUAGE plpgsql STABLE SET plan_cache_mode = force_generic_plan AS $$
BEGIN
  RETURN (SELECT array_agg(a.attname::text ORDER BY k.n)
    FROM pg_catalog.pg_index i
    CROSS JOIN LATERAL unnest(i.indkey::int2[]) WITH ORDINALITY AS k (attnum, n)
    JOIN pg_catalog.pg_attribute a ON a.attrelid = i.indrelid AND a.attnum = k.attnum
   WHERE i.indrelid = p_relation AND i.indisprimary AND k.n <= i.indnkeyatts);
END
$$;

-- The columns of the primary key in its order, each with its type (in full, without a length), and the operator that its index compares with.
-- is_exact: values that are equal are the same to the byte, as the server itself decides it for its indexes. schemas: where type and operator are.
CREATE OR REPLACE FUNCTION lease.key_of(p_relation regclass) RETURNS TABLE (name text, type text, equals text, is_exact boolean, schemas regnamespace[])
LANGUAGE sql STABLE SET search_path = pg_catalog, pg_temp AS $$
  SELECT a.attname, format_type(a.atttypid, -1), format('OPERATOR(%I.%s)', n.nspname, o.oprname),
         coalesce((SELECT l.collisdeterministic FROM pg_collation l WHERE l.oid = a.attcollation), true)
         AND EXISTS (SELECT FROM pg_amproc f WHERE f.amprocfamily = c.opcfamily AND f.amproclefttype = c.opcintype AND f.amprocrighttype = c.opcintype AND f.amprocnum = 4),
         ARRAY[(SELECT y.typnamespace FROM pg_type y WHERE y.oid = a.atttypid), o.oprnamespace]::regnamespace[]
    FROM pg_index i
    CROSS JOIN LATERAL unnest(i.indkey::int2[], i.indclass::oid[]) WITH ORDINALITY AS k (attnum, class, n)
    JOIN pg_attribute a ON a.attrelid = i.indrelid AND a.attnum = k.attnum
    JOIN pg_opclass c ON c.oid = k.class
    JOIN pg_amop m ON m.amopfamily = c.opcfamily AND m.amoplefttype = c.opcintype AND m.amoprighttype = c.opcintype AND m.amopstrategy = 3
    JOIN pg_operator o ON o.oid = m.amopopr
    JOIN pg_namespace n ON n.oid = o.oprnamespace
   WHERE i.indrelid = p_relation AND i.indisprimary AND k.n <= i.indnkeyatts
   ORDER BY k.n
$$;

-- The type below domains, and the length or scale that values get on the way there (-1: none). Of an array, those of its elements.
CREATE OR REPLACE FUNCTION lease.base_of(p_type oid, p_typmod int, OUT name text, OUT typmod int)
LANGUAGE sql STABLE SET search_path = pg_catalog, pg_temp AS $$
  WITH RECURSIVE step AS (
    SELECT p_type AS type, p_typmod AS typmod, false AS is_array, 0 AS n
    UNION ALL
    SELECT CASE WHEN t.typtype = 'd' THEN t.typbasetype ELSE t.typelem END, CASE WHEN t.typtype = 'd' THEN t.typtypmod ELSE s.typmod END, s.is_array OR t.typtype <> 'd', s.n + 1
      FROM step s JOIN pg_type t ON t.oid = s.type WHERE t.typtype = 'd' OR t.typcategory = 'A' AND t.typelem <> 0)
  SELECT format_type(s.type, -1) || CASE WHEN s.is_array THEN '[]' ELSE '' END, s.typmod FROM step s ORDER BY s.n DESC LIMIT 1
$$;

-- Columns of a row as text, the same in every session. An id is the text of the key, joined by colons.
CREATE OR REPLACE FUNCTION lease.row_text(p_row record, p_columns text[]) RETURNS jsonb
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET datestyle = 'ISO, YMD' SET timezone = 'UTC' SET intervalstyle = 'postgres'
SET extra_float_digits = 1 SET bytea_output = 'hex' AS $$
DECLARE
  v_text jsonb;
BEGIN
  EXECUTE 'SELECT jsonb_object(ARRAY[' || (SELECT string_agg(format(
    '%1$L, CASE WHEN num_nulls(($1).%1$I) > 0 THEN NULL WHEN pg_typeof(($1).%1$I) = ''bpchar''::regtype THEN rtrim(format(''%%s'', ($1).%1$I)) ELSE format(''%%s'', ($1).%1$I) END COLLATE "C"', c), ', ')
                                             FROM unnest(p_columns) AS c) || '])'
    INTO v_text USING p_row;
  RETURN v_text;
END
$$;

-- The role that the guard's functions run as: lease_owner, or whoever loaded the standalone guard.
CREATE OR REPLACE FUNCTION lease.guard_owner() RETURNS name
LANGUAGE plpgsql STABLE AS $$
BEGIN
  RETURN (SELECT pg_get_userbyid(n.nspowner) FROM pg_namespace n WHERE n.nspname = 'lease');
END
$$;

CREATE OR REPLACE FUNCTION lease.column_of(p_relation oid, p_name text) RETURNS pg_attribute
LANGUAGE plpgsql STABLE AS $$
BEGIN
  RETURN (SELECT a FROM pg_attribute a
           WHERE a.attrelid = p_relation AND a.attname = p_name AND a.attnum > 0 AND NOT a.attisdropped);
END
$$;

CREATE OR REPLACE FUNCTION lease.column_names(p_relation oid) RETURNS text[]
LANGUAGE plpgsql STABLE AS $$
BEGIN
  RETURN (SELECT array_agg(a.attname::text COLLATE "default" ORDER BY a.attnum) FROM pg_attribute a
           WHERE a.attrelid = p_relation AND a.attnum > 0 AND NOT a.attisdropped);
END
$$;

-- The type of a column below its domains.
CREATE OR REPLACE FUNCTION lease.column_type(p_relation oid, p_name text) RETURNS text
LANGUAGE plpgsql STABLE AS $$
DECLARE
  v_type constant oid := (lease.column_of(p_relation, p_name)).atttypid;
BEGIN
  IF v_type < 10000 THEN   -- built in, and so no domain
    RETURN format_type(v_type, -1);
  END IF;
  RETURN (lease.base_of(v_type, -1)).name;
END
$$;

-- The operator with which an index compares the type. That of an extension is not on the search_path.
CREATE OR REPLACE FUNCTION lease.equals_of(p_type regtype) RETURNS text
LANGUAGE sql STABLE AS $$
  SELECT coalesce((SELECT format('OPERATOR(%s.%s)', o.oprnamespace::regnamespace, o.oprname)
                     FROM pg_opclass c JOIN pg_am am ON am.oid = c.opcmethod AND am.amname = 'btree'
                     JOIN pg_amop m ON m.amopfamily = c.opcfamily AND m.amoplefttype = c.opcintype
                                   AND m.amoprighttype = c.opcintype AND m.amopstrategy = 3
                     JOIN pg_operator o ON o.oid = m.amopopr
                    WHERE c.opcdefault AND c.opcintype = p_type), '=')
$$;

RESET ROLE;
