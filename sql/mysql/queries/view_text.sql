-- The definition of view $2 in database $1, or NULL if the login may not see it.
SELECT 'view', table_schema, table_name, NULLIF(view_definition, '') FROM information_schema.views
 WHERE table_schema = $1 AND table_name = $2
