-- The version keeps an older `leasectl migrate` from replacing this release's functions and views.
SET LOCAL ROLE lease_owner;

UPDATE lease.setting SET schema_version = 43;

RESET ROLE;
