SET LOCAL ROLE lease_owner;

ALTER TABLE lease.kind ADD COLUMN require_guarded boolean NOT NULL DEFAULT false;
COMMENT ON COLUMN lease.kind.require_guarded IS 'runs of this kind may cover only rows of guarded tables';
ALTER TABLE lease.waiter ADD COLUMN require_guarded boolean;
ALTER TABLE lease.lease
  ADD COLUMN require_guarded boolean, ADD COLUMN guarded_types text[], ADD COLUMN unguarded_types text[];
COMMENT ON COLUMN lease.lease.guarded_types IS 'of a run: the guarded resource types that its last grant covers';
COMMENT ON COLUMN lease.lease.unguarded_types IS 'of a run: the other resource types that its last grant covers';
COMMENT ON COLUMN lease.journal.basis IS 'the guard''s fields of a result: basis, edits, changes, unguarded, detail';

-- A run from before this version may cover rows of any guarded table.
UPDATE lease.lease SET guarded_types = ARRAY(SELECT g.type FROM lease.guarded g)
 WHERE guarded AND (state = 'held' OR state = 'free' AND claim_id IS NOT NULL AND NOT overtaken);

ALTER TYPE lease.input ADD ATTRIBUTE require_guarded boolean;
ALTER TYPE lease.taking
  ADD ATTRIBUTE guarded_types text[], ADD ATTRIBUTE unguarded_types text[], ADD ATTRIBUTE whole_tables text[],
  ADD ATTRIBUTE detail text;

ALTER TABLE lease.guarded ADD COLUMN has_side_rows boolean NOT NULL DEFAULT false, ADD COLUMN version_column text;
COMMENT ON TABLE lease.guarded IS 'Tables whose rows are resources: <type>/<id>.';
COMMENT ON COLUMN lease.guarded.has_side_rows IS 'fences are in lease.side_row; otherwise in its column lease_fence';

CREATE TABLE lease.guard_member (
  type        text COLLATE "C" NOT NULL REFERENCES lease.guarded ON DELETE CASCADE,
  no          int NOT NULL,       -- 0: the guarded table itself
  parent_no   int,                -- the next member on the way to it
  role        text NOT NULL CHECK (role IN ('resource', 'child', 'reference')),
  relation    regclass NOT NULL,
  foreign_key name,               -- a constraint of the child, or of the parent of a reference
  is_shared   boolean NOT NULL,   -- the way leads through a reference: a row can belong to many resources
  columns     text[],             -- NULL: all
  parts       regclass[],         -- the table and its partitions when the triggers were created
  PRIMARY KEY (type, no),
  FOREIGN KEY (type, parent_no) REFERENCES lease.guard_member ON DELETE CASCADE
);
COMMENT ON TABLE lease.guard_member IS 'The tables of a guard with side rows, as a tree of foreign keys.';

CREATE TABLE lease.guard_ignored (
  type     text COLLATE "C" NOT NULL REFERENCES lease.guarded ON DELETE CASCADE,
  relation regclass NOT NULL,
  PRIMARY KEY (type, relation)
);
COMMENT ON TABLE lease.guard_ignored IS 'Related tables that runs do not read, left out of lease.guard_findings.';

CREATE TABLE lease.side_row (
  fence bigint,
  id    text COLLATE "C" NOT NULL,
  type  text COLLATE "C" NOT NULL,
  PRIMARY KEY (id, type)
) WITH (fillfactor = 45);   -- room for a second version of every row: a start writes no index entry
COMMENT ON TABLE lease.side_row IS 'One row for each row of a guarded table. Starts update it, and edits lock it.';

CREATE TABLE lease.guard_stripe (
  type         text COLLATE "C" NOT NULL REFERENCES lease.guarded ON DELETE CASCADE,
  no           int NOT NULL,
  fence        bigint,        -- of the last run over the whole table
  wanted_until timestamptz,   -- a queued start over the whole table has met open edits
  PRIMARY KEY (type, no),
  CONSTRAINT new_fence_conflicts_with_key_share UNIQUE (fence, no, type)
) WITH (fillfactor = 30);
COMMENT ON TABLE lease.guard_stripe IS 'The side row of a whole table, in copies, to spread the row locks.';

ALTER TABLE lease.admitted_edit ADD COLUMN related_table text;

UPDATE lease.setting SET schema_version = 25, oldest_program = 25;

RESET ROLE;
