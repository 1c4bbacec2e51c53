-- The role that owns Leasehold's objects, as text that fits into a comment.
SELECT regexp_replace(quote_ident(coalesce(
         pg_get_userbyid(coalesce((SELECT nspowner FROM pg_namespace WHERE nspname = 'lease_gate'),
                                  (SELECT relowner FROM pg_class WHERE oid = to_regclass('leasehold_job')))),
         current_user)), '[[:cntrl:]]', '?', 'g')
