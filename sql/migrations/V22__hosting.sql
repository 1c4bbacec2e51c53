SET LOCAL ROLE lease_owner;

-- PostgreSQL refuses UPDATE and DELETE on a published table that has no replica identity, and a publication
-- FOR ALL TABLES includes these. They have no primary key.
ALTER TABLE lease.admitted_edit REPLICA IDENTITY FULL;
ALTER TABLE lease.parked_count REPLICA IDENTITY FULL;
ALTER TABLE lease.step REPLICA IDENTITY FULL;

UPDATE lease.setting SET schema_version = 22;

RESET ROLE;
