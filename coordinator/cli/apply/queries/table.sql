-- A row if the table $1 exists: whether it has a guard's triggers, or with $2 those of a fenced table, and whether the login
-- owns the guard.
SELECT EXISTS (SELECT FROM pg_trigger t WHERE t.tgrelid = c.oid AND t.tgname LIKE 'lease\_%'
                                          AND (t.tgname LIKE 'lease\_fence\_%') = $2::boolean),
       EXISTS (SELECT FROM pg_namespace n WHERE n.nspname = 'lease_guard' AND pg_has_role(n.nspowner, 'USAGE'))
  FROM pg_class c WHERE c.oid = to_regclass($1)
