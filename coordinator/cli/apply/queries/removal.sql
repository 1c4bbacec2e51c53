DO $$
DECLARE
  v_drops_records constant boolean := current_setting('leasehold.drops_records');
  v_names constant text[] := string_to_array(current_setting('leasehold.names'), ',');
  v_records constant regclass[] := ARRAY(
    SELECT t FROM string_to_table(current_setting('leasehold.records'), ',') name, to_regclass(name) t WHERE t IS NOT NULL);
  v_schemas text[] := '{lease_outbox}';
  v_drops text[];
  v_refused text[];
  v_statement text;
  v_dependents text;
BEGIN
  IF current_setting('leasehold.refusal') <> '' THEN
    RAISE EXCEPTION 'nothing is removed: %', current_setting('leasehold.refusal');
  END IF;

  -- Other code may pay from now on. A job that finds this row beside its calendar's asks where it must go on.
  IF to_regclass('leasehold_job') IS NOT NULL THEN
    INSERT INTO leasehold_job (run, part, fence, commits, state)
    SELECT run, 'removed', 0, 0, 'done' FROM leasehold_job WHERE state = 'calendar' ON CONFLICT DO NOTHING;
  END IF;

  -- A backup must still read the records. A wider grant than that of `leasectl apply`, or a default one, is the owner's.
  FOR v_statement IN
    SELECT format('REVOKE INSERT, UPDATE, DELETE ON %s FROM %I', c.oid::regclass, r.rolname)
      FROM pg_class c, aclexplode(c.relacl) a JOIN pg_roles r ON r.oid = a.grantee
     WHERE c.oid = ANY (v_records) AND r.rolname = current_setting('leasehold.login') AND r.oid <> c.relowner
       AND NOT EXISTS (SELECT FROM pg_default_acl d, aclexplode(d.defaclacl) usual
                        WHERE d.defaclrole = c.relowner AND d.defaclnamespace IN (0, c.relnamespace) AND d.defaclobjtype = 'r'
                          AND usual.grantee = r.oid AND usual.privilege_type <> 'SELECT')
     GROUP BY c.oid, r.rolname
    HAVING bool_and(a.privilege_type IN ('SELECT', 'INSERT', 'UPDATE', 'DELETE') AND NOT a.is_grantable)
  LOOP
    EXECUTE v_statement;
  END LOOP;

  IF to_regprocedure('lease_guard.version()') IS NOT NULL THEN
    v_schemas := v_schemas || '{lease_guard,lease_stamp,lease}';
  END IF;
  -- The gate stays if it has effect keys, which are records too.
  IF to_regclass('lease_gate.effect') IS NOT NULL THEN
    IF v_drops_records OR NOT EXISTS (SELECT FROM lease_gate.effect) THEN
      v_schemas := v_schemas || '{lease_gate}';
    END IF;
  END IF;

  WITH schema AS (SELECT oid, nspname FROM pg_namespace WHERE nspname = ANY (v_schemas)),
  function AS (
    SELECT p.oid FROM pg_proc p JOIN schema s ON s.oid = p.pronamespace
     WHERE s.nspname || '.' || p.proname = ANY (v_names) OR s.nspname = 'lease_stamp' AND p.proname ~ '[.][0-9]+[.](trigger|ids|absent)$')
  SELECT array_agg(d.statement ORDER BY d.turn) INTO v_drops FROM (
    SELECT 1, format('DROP TRIGGER %I ON %s', t.tgname, t.tgrelid::regclass) FROM pg_trigger t JOIN function f ON f.oid = t.tgfoid
     WHERE t.tgparentid = 0
    UNION ALL
    SELECT 2, format('DROP FUNCTION %s', f.oid::regprocedure) FROM function f
    UNION ALL
    SELECT 3, format('DROP %s %s', k.word, c.oid::regclass) FROM pg_class c LEFT JOIN schema s ON s.oid = c.relnamespace
      JOIN (VALUES ('r', 'TABLE'), ('v', 'VIEW'), ('S', 'SEQUENCE'), ('c', 'TYPE')) k (kind, word) ON k.kind = c.relkind::text
     WHERE s.nspname || '.' || c.relname = ANY (v_names) OR v_drops_records AND c.oid = ANY (v_records)
    UNION ALL
    SELECT 4, format('DROP SCHEMA %I', s.nspname) FROM schema s) d (turn, statement);

  -- The objects depend on one another, so each round repeats what the server has refused.
  WHILE cardinality(v_drops) > 0 LOOP
    v_refused := '{}';
    FOREACH v_statement IN ARRAY v_drops LOOP
      BEGIN
        EXECUTE v_statement;
      EXCEPTION WHEN dependent_objects_still_exist THEN
        IF v_refused = '{}' THEN
          GET STACKED DIAGNOSTICS v_dependents = PG_EXCEPTION_DETAIL;
        END IF;
        v_refused := v_refused || v_statement;
      END;
    END LOOP;
    IF v_refused = v_drops THEN
      RAISE EXCEPTION 'nothing is removed: an object of yours depends on Leasehold''s'
        USING DETAIL = v_dependents, HINT = 'Change, move or drop your object, and run this script again.';
    END IF;
    v_drops := v_refused;
  END LOOP;
END
$$;
