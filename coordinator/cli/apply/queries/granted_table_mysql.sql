-- What `leasectl apply` has granted for each database, for logins that cannot see another account's privileges.
CREATE TABLE IF NOT EXISTS lease_gate.granted (home varchar(64), login varchar(400), object varchar(64),
  privileges varchar(64), type varchar(16), grantee varchar(400), PRIMARY KEY (home, login, object, privileges))
  ENGINE = InnoDB ROW_FORMAT = DYNAMIC
