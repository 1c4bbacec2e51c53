SET LOCAL ROLE lease_owner;

-- What `leasectl apply` and `leasectl adopt` read. A plan and a check need only the role lease_reader.

CREATE OR REPLACE VIEW lease.adoptions AS SELECT floor, issued, remembered, database FROM lease.adoption;
COMMENT ON VIEW lease.adoptions IS 'The databases that this installation has adopted. Internal.';

CREATE OR REPLACE VIEW lease.kind_setups AS SELECT kind, application, database, declared, replaced FROM lease.kind_setup;
COMMENT ON VIEW lease.kind_setups IS 'The settings that set-up files have given to kinds. Internal.';

CREATE OR REPLACE VIEW lease.setups AS SELECT application, database, entries FROM lease.setup;
COMMENT ON VIEW lease.setups IS 'The logins and tables that set-up files have named. Internal.';

GRANT SELECT ON lease.adoptions, lease.kind_setups, lease.setups TO lease_coordinator, lease_reader;
RESET ROLE;
