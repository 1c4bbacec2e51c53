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
  ADD ATTRIBUTE guarded_types text[], ADD ATTRIBUTE unguarded_types text[], ADD ATTRIBUTE detail text;

ALTER TABLE lease.guarded ADD COLUMN has_side_rows boolean NOT NULL DEFAULT false, ADD COLUMN version_column text;
COMMENT ON TABLE lease.guarded IS 'Tables whose rows are resources: <type>/<id>.';
COMMENT ON COLUMN lease.guarded.has_side_rows IS 'fences are in lease.side_row; otherwise in its column lease_fence';

UPDATE lease.setting SET schema_version = 25;

RESET ROLE;
