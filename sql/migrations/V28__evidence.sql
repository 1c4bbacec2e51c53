-- A basis for runs that read another database: digests, commits and pins.
SET LOCAL ROLE lease_owner;

CREATE TYPE lease.evidence AS (
  pinned          text[],    -- the resource types that the last attempt pins in its own database
  digests         text[],    -- of what it read; a second one means a change
  has_commits     boolean,   -- it has sent `committing`
  earlier_digests text[],    -- of the earlier attempts that count; empty if one pinned rows but sent none
  earlier_commits boolean,   -- one of them has sent `committing`
  has_blind_work  boolean    -- one of them worked without a digest
);
COMMENT ON TYPE lease.evidence IS 'What the holders of one generation of a run have reported about their work.';

ALTER TABLE lease.lease ADD COLUMN evidence lease.evidence;
ALTER TABLE lease.waiter ADD COLUMN pinned text[];
ALTER TABLE lease.dedup ADD COLUMN earlier_commits boolean;
ALTER TABLE lease.lost_record ADD COLUMN digest text, ADD COLUMN committing boolean;
ALTER TABLE lease.recovered ADD COLUMN evidence_generation int, ADD COLUMN evidence lease.evidence;
COMMENT ON COLUMN lease.recovered.evidence IS 'of the lost attempts of evidence_generation';

DROP FUNCTION IF EXISTS lease.original_of, lease.final_basis, lease.check_coverage, lease.grant_run;
ALTER TYPE lease.input
  ADD ATTRIBUTE pinned text[],        -- start
  ADD ATTRIBUTE read_digest text,     -- renew: its field `digest`
  ADD ATTRIBUTE committing boolean,   -- renew
  ADD ATTRIBUTE basis text;           -- finish

UPDATE lease.setting SET schema_version = 28;

RESET ROLE;
