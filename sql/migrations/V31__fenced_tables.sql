-- Output tables that check the fence of each row that is written.

SET LOCAL ROLE lease_owner;

CREATE TABLE lease.fenced_table (
  relation    regclass PRIMARY KEY,
  table_name  text NOT NULL,
  column_name name NOT NULL
);
COMMENT ON TABLE lease.fenced_table IS 'The tables that were fenced, with their names then, to report a lost trigger.';

UPDATE lease.setting SET schema_version = 31;

RESET ROLE;
