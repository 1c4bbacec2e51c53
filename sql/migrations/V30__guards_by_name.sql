-- Guards with side rows bind their tables and columns by name, and read the tables without a view.

-- The guards' views gave lease_owner its access. R__guard_upgrade.sql drops them.
DO $$
DECLARE
  v_missing text;
BEGIN
  FOR v_missing IN
    SELECT DISTINCT v.statement FROM lease.guard_member m JOIN pg_class c ON c.oid = m.relation
     CROSS JOIN LATERAL (VALUES
       (has_table_privilege(c.oid, 'SELECT WITH GRANT OPTION'), format('GRANT SELECT ON %s TO lease_owner', m.relation)),
       (has_schema_privilege(c.relnamespace, 'USAGE WITH GRANT OPTION')
        AND NOT has_schema_privilege('lease_owner', c.relnamespace, 'USAGE'),
        format('GRANT USAGE ON SCHEMA %s TO lease_owner', c.relnamespace::regnamespace))) v (is_due, statement)
     WHERE v.is_due
  LOOP
    EXECUTE v_missing;
  END LOOP;
  SELECT string_agg(DISTINCT format('GRANT USAGE ON SCHEMA %1$s TO lease_owner; GRANT SELECT ON %1$s.%2$I TO lease_owner;',
                                    c.relnamespace::regnamespace, c.relname), ' ') INTO v_missing
    FROM lease.guard_member m JOIN pg_class c ON c.oid = m.relation
   WHERE NOT (has_table_privilege('lease_owner', c.oid, 'SELECT')
              AND has_schema_privilege('lease_owner', c.relnamespace, 'USAGE'));
  IF v_missing IS NOT NULL THEN
    RAISE EXCEPTION 'the guards need to read tables that % does not own; first run as their owner: %', current_user, v_missing
      USING ERRCODE = 'LE020';
  END IF;
END
$$;

CREATE SCHEMA lease_guard;
ALTER SCHEMA lease_guard OWNER TO lease_owner;

SET LOCAL ROLE lease_owner;

CREATE TYPE lease.guard_fact AS (no int, kind text COLLATE "C", subject text COLLATE "C", value text COLLATE "C");
CREATE TYPE lease.named_link AS (role text, relation regclass, columns text[], parent regclass, parent_columns text[]);
CREATE TYPE lease.table_read AS (relation regclass, columns text[]);

ALTER TABLE lease.guarded ADD COLUMN facts lease.guard_fact[];
COMMENT ON COLUMN lease.guarded.facts IS 'what the catalog said about its tables when the guard was last found intact';

ALTER TABLE lease.guard_member
  ADD COLUMN schema_name name, ADD COLUMN table_name name, ADD COLUMN own_columns text[],
  ADD COLUMN parent_columns text[], ADD COLUMN bound jsonb, ADD COLUMN bound_oid oid;
COMMENT ON TABLE lease.guard_member IS 'The tables of a guard with side rows, as a tree of links.';
COMMENT ON COLUMN lease.guard_member.own_columns IS 'equal to parent_columns in the rows that are linked';
COMMENT ON COLUMN lease.guard_member.bound IS 'for each declared column, the name and number in the generated code';
COMMENT ON COLUMN lease.guard_member.bound_oid IS 'the table that those numbers belong to; a restore changes both';
COMMENT ON COLUMN lease.guard_member.parts IS 'the table and its partitions when the guard was last found intact';

UPDATE lease.guard_member m SET schema_name = n.nspname, table_name = c.relname
  FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace WHERE c.oid = m.relation;
UPDATE lease.guard_member m SET schema_name = g.schema_name, table_name = g.table_name
  FROM lease.guarded g WHERE g.type = m.type AND m.no = 0;
DO $$
BEGIN
  IF EXISTS (SELECT FROM lease.guard_member) THEN   -- then the functions of schema 25 exist
    UPDATE lease.guard_member m SET (own_columns, parent_columns) = (
      SELECT array_agg(o.attname::text ORDER BY k.own), array_agg(a.attname::text ORDER BY k.own)
        FROM lease.member_link(m) k JOIN pg_attribute o ON o.attrelid = m.relation AND o.attnum = k.own
        JOIN pg_attribute a ON a.attrelid = (lease.member(m.type, m.parent_no)).relation AND a.attnum = k.parents);
    -- A view has followed renames, and is gone if one of its columns was dropped.
    UPDATE lease.guard_member m SET columns = lease.listed_columns(m) WHERE to_regclass(lease.member_object(m)) IS NOT NULL;
    UPDATE lease.guarded g SET key_columns = lease.key_names(g.relation)
     WHERE g.has_side_rows AND NOT g.takes_edits AND lease.key_names(g.relation) IS NOT NULL;
    INSERT INTO lease.admitted_edit (fence, type, id, at, by)
    SELECT b.fence, d.type, '*', now(), session_user
      FROM (SELECT DISTINCT x.type FROM lease.side_guard_damage x WHERE x.stops_starts) d
      JOIN lease.basis_grant b ON d.type = ANY (b.types);
  END IF;
END
$$;

ALTER TABLE lease.guard_ignored
  ADD COLUMN link text NOT NULL DEFAULT '', ADD COLUMN is_assumed boolean NOT NULL DEFAULT false,
  DROP CONSTRAINT guard_ignored_pkey, ADD PRIMARY KEY (type, relation, link);
COMMENT ON COLUMN lease.guard_ignored.link IS 'the role and foreign key of one link to the table; empty: the whole table';
COMMENT ON COLUMN lease.guard_ignored.is_assumed IS 'nobody dismissed it: the queries given to lease.add_guard did not read it';

CREATE TABLE lease.relinked (type text COLLATE "C" NOT NULL, id text COLLATE "C" NOT NULL);
CREATE INDEX relinked_by_id ON lease.relinked (id, type);   -- not unique: applications must not wait for each other
COMMENT ON TABLE lease.relinked IS 'Resources that have gained rows with rows below them since their last start; *: any.';
-- An application's statement deletes from it, which a publication of all tables would otherwise refuse.
ALTER TABLE lease.relinked REPLICA IDENTITY FULL;

INSERT INTO lease.guard_stripe (type, no) SELECT g.type, -1 FROM lease.guarded g WHERE g.has_side_rows;
COMMENT ON COLUMN lease.guard_stripe.no IS 'from 0; the row -1 is for edits that look their resource up';

DROP FUNCTION IF EXISTS lease.add_guard, lease.attach_member, lease.attach_members, lease.refuse_unlinked,
  lease.create_guard_function, lease.create_member_view, lease.grant_key_schemas, lease.create_member_functions,
  lease.sync_side_rows, lease.text_of_column, lease.text_of_id, lease.text_of_id_settings, lease.text_of_link_columns,
  lease.text_of_child_ids, lease.text_of_shared_ids, lease.text_of_side_row_removal, lease.links_to_id,
  lease.listed_columns, lease.member_link, lease.lock_side_guard, lease.drop_side_guard, lease.register_side_rows;

UPDATE lease.setting SET schema_version = 30;

RESET ROLE;
