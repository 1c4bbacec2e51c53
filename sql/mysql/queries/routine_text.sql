-- The bodies of the function and the procedure $2 in database $1, or NULL if the login may not see them.
SELECT LOWER(routine_type), routine_schema, routine_name, NULLIF(routine_definition, '') FROM information_schema.routines
 WHERE routine_schema = $1 AND routine_name = $2
