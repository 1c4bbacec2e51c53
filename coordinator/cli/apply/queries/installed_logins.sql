-- The logins besides its owner that may write the jobs' record or the outbox.
SELECT DISTINCT r.rolname
  FROM (SELECT a.grantee, c.relowner FROM pg_class c, aclexplode(c.relacl) a
         WHERE c.oid = to_regclass('leasehold_job') AND a.privilege_type = 'UPDATE'
        UNION ALL
        SELECT a.grantee, f.proowner FROM pg_proc f JOIN pg_namespace n ON n.oid = f.pronamespace, aclexplode(f.proacl) a
         WHERE n.nspname = 'lease_outbox' AND f.proname = 'enqueue') g (grantee, owner)
  JOIN pg_roles r ON r.oid = g.grantee WHERE r.rolcanlogin AND g.grantee <> g.owner
