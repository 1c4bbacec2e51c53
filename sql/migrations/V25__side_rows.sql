SET LOCAL ROLE lease_owner;

UPDATE lease.setting SET schema_version = 25;

RESET ROLE;
