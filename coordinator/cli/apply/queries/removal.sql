DO $$
DECLARE
  v_drops_records constant boolean := current_setting('leasehold.drops_records');
  v_count_own constant text := $count$
    WITH own AS (SELECT oid FROM pg_class WHERE relnamespace::regnamespace::text !~ '^(pg_.*|lease(_stamp|_guard|_gate|_outbox)?)$')
    SELECT count(*) FROM (SELECT attrelid FROM pg_attribute WHERE NOT attisdropped UNION ALL SELECT conrelid FROM pg_constraint WHERE contype <> 't'
                          UNION ALL SELECT polrelid FROM pg_policy UNION ALL SELECT adrelid FROM pg_attrdef) part (oid) JOIN own USING (oid) $count$;
  v_before bigint;
  v_after bigint;
  v_table regclass;
  v_login name;
BEGIN
  IF current_setting('leasehold.refusal') <> '' THEN
    RAISE EXCEPTION 'nothing is removed: %', current_setting('leasehold.refusal');
  END IF;

  -- The triggers go with their functions. The gate stays if it has effect keys, which are records too.
  EXECUTE v_count_own INTO v_before;
  IF to_regprocedure('lease_guard.version()') IS NOT NULL THEN
    DROP SCHEMA lease_guard, lease_stamp, lease CASCADE;
  END IF;
  DROP SCHEMA IF EXISTS lease_outbox CASCADE;
  IF to_regclass('lease_gate.effect') IS NOT NULL THEN
    IF v_drops_records OR NOT EXISTS (SELECT FROM lease_gate.effect) THEN
      DROP SCHEMA lease_gate CASCADE;
    END IF;
  END IF;
  EXECUTE v_count_own INTO v_after;
  IF v_after < v_before THEN
    RAISE EXCEPTION 'nothing is removed: a view, column, constraint or policy of yours depends on Leasehold''s schemas'
      USING HINT = 'In a transaction that you roll back, DROP SCHEMA with CASCADE names it.';
  END IF;

  -- Other code may pay from now on. A job that finds this row beside its calendar's asks where it must go on.
  IF to_regclass('leasehold_job') IS NOT NULL THEN
    INSERT INTO leasehold_job (run, part, fence, commits, state)
    SELECT run, 'removed', 0, 0, 'done' FROM leasehold_job WHERE state = 'calendar' ON CONFLICT DO NOTHING;
  END IF;

  FOR v_table IN SELECT t FROM unnest('{job,due,transfer,return,returned,approval,account,entry,statement}'::text[]) n, to_regclass('leasehold_' || n) t WHERE t IS NOT NULL LOOP
    FOR v_login IN SELECT r.rolname FROM pg_roles r JOIN pg_class c ON c.oid = v_table AND c.relowner <> r.oid
                    WHERE r.rolname IN (current_setting('leasehold.login'), current_setting('leasehold.forwarder')) LOOP
      EXECUTE format('REVOKE ALL ON %s FROM %I', v_table, v_login);
    END LOOP;
    IF v_drops_records THEN
      EXECUTE format('DROP TABLE %s', v_table);
    END IF;
  END LOOP;
END
$$;
