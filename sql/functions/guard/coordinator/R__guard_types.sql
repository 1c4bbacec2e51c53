SET LOCAL ROLE lease_owner;

-- Registering and removing a guard in the coordinator's database, where its type may be in use without one.

-- The caller may register, and sees what others do.
CREATE OR REPLACE FUNCTION lease.assert_registrar() RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  IF NOT (pg_has_role(current_user, 'lease_owner', 'USAGE') AND pg_has_role(current_user, 'lease_stamper', 'MEMBER')) THEN
    RAISE EXCEPTION 'guarding a table requires the roles lease_owner and lease_stamper' USING ERRCODE = 'insufficient_privilege',
      HINT = format('GRANT lease_owner, lease_stamper TO %I', current_user);
  END IF;
  IF current_setting('transaction_isolation') IN ('repeatable read', 'serializable') THEN
    PERFORM lease.refuse_guard('guards can be changed only under READ COMMITTED', 'An older snapshot could miss a run. Use BEGIN ISOLATION LEVEL READ COMMITTED');
  END IF;
  PERFORM pg_advisory_xact_lock(1279611205, 6);
END
$$;

-- Raises LE020 while rows of this type have a place for their stamps elsewhere: two live leases would stand over one name, each in its place. A run that covered
-- them while they were guarded before, and has lapsed since, is in nobody's way: lease.bring_back sees to it.
CREATE OR REPLACE FUNCTION lease.refuse_covered_type(p_type text) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  PERFORM lease.refuse_guard(format('items of the kind %s cover the type %s', k.kind, p_type), 'Guard the table as another type.')
    FROM lease.kind k WHERE k.covers = p_type;
  PERFORM lease.refuse_guard(format('%s is covered by %s %s, which started without a guard', x.resource, l.kind, l.lease),
                             format('Guard the table when that run has ended, or as another type. More: leasectl show %s', lease.shell_word(l.kind || '/' || l.lease)))
    FROM lease.resource x JOIN lease.lease l ON l.fence = x.fence
   WHERE x.resource >= p_type || '/' AND x.resource < p_type || '0'   -- the character behind '/'
     AND (l.state = 'held' AND (NOT l.guarded OR lease.stamp_is_live(l.fence, l.lease_until))
          OR l.state IN ('free', 'ready') AND l.claim_id IS NOT NULL AND NOT l.overtaken AND NOT l.guarded);
END
$$;

-- The rows that such runs covered count as edited, since nobody saw what became of them: whoever covers one now takes it from them.
CREATE OR REPLACE FUNCTION lease.bring_back(p_type text) RETURNS void
LANGUAGE sql SET search_path = pg_catalog, pg_temp AS $$
  WITH lapsed AS (
    UPDATE lease.resource x SET fence = NULL FROM lease.lease l
     WHERE x.resource >= p_type || '/' AND x.resource < p_type || '0' AND l.fence = x.fence AND l.guarded AND l.claim_id IS NOT NULL AND NOT l.overtaken
       AND (l.state IN ('free', 'ready') OR l.state = 'held' AND NOT lease.stamp_is_live(l.fence, l.lease_until))
    RETURNING l.fence, x.resource)
  INSERT INTO lease.admitted_edit (fence, type, id, at, by)
  SELECT u.fence, p_type, substr(u.resource, length(p_type) + 2), clock_timestamp(), session_user FROM lapsed u
$$;

-- Between that look and the commit of a registration others may start over a row, and know nothing of the table. So it is looked at once more, when nobody decides.
CREATE OR REPLACE FUNCTION lease.refuse_covered_registration() RETURNS trigger
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  PERFORM pg_advisory_xact_lock(1279611205, 2);   -- every batch shares it, from before it reads lease.guarded to its commit
  PERFORM lease.refuse_covered_type(NEW.type);
  RETURN NULL;
END
$$;

DROP TRIGGER IF EXISTS refuse_covered_registration ON lease.guarded;
CREATE CONSTRAINT TRIGGER refuse_covered_registration AFTER INSERT ON lease.guarded DEFERRABLE INITIALLY DEFERRED
  FOR EACH ROW EXECUTE FUNCTION lease.refuse_covered_registration();

-- What make_stamp_functions made. (Another one, <type>.edit, is lease.allow_edits'.)
CREATE OR REPLACE FUNCTION lease.drop_stamp_functions(p_type text) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  f record;
BEGIN
  FOR f IN SELECT p.oid::regprocedure AS name FROM pg_proc p WHERE p.pronamespace = 'lease_stamp'::regnamespace 
            AND p.proname = ANY (ARRAY[p_type || '.stamps', p_type || '.stamp', p_type || '.stamped', p_type || '.blocker', p_type || '.missing', p_type || '.locked']) LOOP
    EXECUTE format('DROP FUNCTION %s', f.name);
  END LOOP;
END
$$;

-- Moves the fences of a table guarded by lease.guard_table to side rows and drops its column lease_fence. Live runs,
-- parked edits and exceptions carry over. It does nothing if the guard has side rows.
CREATE OR REPLACE FUNCTION lease.convert_guard(p_type text) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  g constant lease.guarded := lease.registered(p_type);
BEGIN
  IF NOT g.has_side_rows THEN
    PERFORM lease.repair_guard(p_type);   -- follows renamed columns, and locks the table
    PERFORM lease.register_side_rows(p_type);
    PERFORM lease.build_side_guard(p_type, 'lease_fence');
    PERFORM lease.drop_guard_triggers(g.relation);
    PERFORM lease.drop_stamp_column(g.relation);
    PERFORM lease.revoke_stamping(g.relation);
    PERFORM lease.give_advice(p_type);
  END IF;
END
$$;

-- Ends each build: gives lease.apply its functions for the type, and generates the one for parked edits again.
-- lease.make_stamp_functions describes that interface.
CREATE OR REPLACE FUNCTION lease.complete_guard(p_type text) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  IF EXISTS (SELECT FROM lease.guarded g WHERE g.type = p_type AND g.has_side_rows AND g.facts IS NULL) THEN
    PERFORM lease.drop_stamp_functions(p_type);
    PERFORM lease.create_guard_function(format('lease_stamp.%I', p_type || '.' || f.name),
              format('(%s) RETURNS %s LANGUAGE plpgsql', f.parameters, f.result),
              format('BEGIN RETURN lease.side_%s(%L, %s); END', f.name, p_type, f.arguments))
       FROM (VALUES ('stamps', 'text[]', '$1', 'bigint[]'),
                    ('missing', 'text[]', '$1', 'text'),
                    ('locked', 'text[]', '$1', 'text'),
                    ('stamped', 'bigint, text[]', '$1, $2', 'bigint'),
                    ('blocker', 'bigint, text[]', '$1, $2', 'text'),
                    ('stamp', 'bigint, text[], bigint[], bigint', '$1, $2, $3, $4', 'bigint')
            ) f (name, parameters, arguments, result);
  END IF;
  PERFORM lease.allow_edits(p_type) FROM lease.guarded g WHERE g.type = p_type AND g.takes_edits;
END
$$;

-- Takes the guard away and leaves the table as it was. An expired run keeps its rows, as ordinary resources.
-- Errors: LE021 while a live lease covers a row; LE020.
CREATE OR REPLACE FUNCTION lease.unguard_table(p_type text) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  g constant lease.guarded := lease.registered(p_type);
BEGIN
  IF g.has_side_rows THEN
    PERFORM lease.drop_side_guard(g);
    WITH gone AS (DELETE FROM lease.side_row r WHERE r.type = p_type RETURNING r.id, r.fence)
    INSERT INTO lease.resource AS r (resource, fence)
    SELECT p_type || '/' || x.id, x.fence FROM gone x WHERE x.fence = ANY ((SELECT lease.runs_over(ARRAY[p_type]))::bigint[])
    ON CONFLICT (resource) DO UPDATE SET fence = greatest(r.fence, EXCLUDED.fence);
  END IF;
  PERFORM lease.refuse_edits(p_type);
  DELETE FROM lease.guarded x WHERE x.type = p_type;
  UPDATE lease.guard_exception x SET ended_at = clock_timestamp(), ended_by = session_user
   WHERE x.type = p_type AND x.ended_at IS NULL AND x.valid_until > clock_timestamp();
  PERFORM lease.drop_stamp_functions(p_type);
  IF NOT g.has_side_rows AND EXISTS (SELECT FROM pg_class c WHERE c.oid = g.relation) THEN
    PERFORM lease.drop_fence_column(g);
  END IF;
END
$$;

-- Removes the findings that name it as their remedy, and keeps the fences. A dropped column is no longer guarded.
-- Errors: LE020 if the table is gone or can no longer be guarded, and those of lease.allow_edits if it takes edits.
CREATE OR REPLACE FUNCTION lease.repair_guard(p_type text) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  g constant lease.guarded := lease.registered(p_type);
BEGIN
  IF g.has_side_rows THEN
    PERFORM lease.build_side_guard(p_type);
  ELSE
    PERFORM lease.repair_fence_column(g);
  END IF;
END
$$;

RESET ROLE;
