-- Whether the schema $1 of an application's database has version $2 or later. It reads the catalog, because the login may
-- not be allowed to call the function. A coordinator's database has the guard without a version.
SELECT EXISTS (SELECT FROM pg_proc p JOIN pg_namespace n ON n.oid = p.pronamespace
                WHERE n.nspname = $1::text AND p.proname = 'version' AND substring(p.prosrc FROM '\d+')::int >= $2::int)
    OR $1::text = 'lease_guard'
       AND EXISTS (SELECT FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
                    WHERE n.nspname = 'lease' AND c.relname = 'journal')
