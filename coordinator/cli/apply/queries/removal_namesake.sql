-- $1 an application, and $2 its database. Returns another database in which it is set up, or ''.
SELECT coalesce('the database ' || min(s.database), '') FROM lease.setups s WHERE s.application = $1::text AND s.database <> $2::text
