-- What the guard asks about runs, answered from pins. R__guard_host.sql and R__guard_types.sql answer in a coordinator's
-- database, which also has what is missing here: queued starts, parked edits, exceptions and resources without a guard.

CREATE OR REPLACE VIEW lease.guard_run AS
  SELECT p.fence, p.claim_id, split_part(p.run, '/', 1) AS kind, substr(p.run, strpos(p.run, '/') + 1) AS lease, p.holder,
         p.state, p.since, p.lease_until, ARRAY(SELECT DISTINCT x.type FROM lease.pin_part x WHERE x.fence = p.fence) AS types,
         CASE WHEN p.state <> 'held' THEN p.state
              WHEN p.is_revoking THEN 'revoked'
              WHEN p.server <> pg_postmaster_start_time() THEN 'lost'
              WHEN p.digest IS NULL THEN 'incomplete' END AS obstacle
    FROM lease.pin p;

CREATE OR REPLACE FUNCTION lease.runs_over(p_types text[]) RETURNS bigint[]
LANGUAGE plpgsql AS $$
BEGIN
  RETURN ARRAY(SELECT DISTINCT x.fence FROM lease.pin_part x WHERE x.type = ANY (p_types));
END
$$;

CREATE OR REPLACE FUNCTION lease.runs_watching(p_type text) RETURNS bigint[]
LANGUAGE sql AS 'SELECT lease.runs_over(ARRAY[p_type])';

-- One edit decides the verdict on an expired pin, so a crashed holder causes no further records.
CREATE OR REPLACE FUNCTION lease.is_heeded(p_fence bigint) RETURNS boolean
LANGUAGE plpgsql AS $$
BEGIN
  RETURN EXISTS (SELECT FROM lease.pin p
                  WHERE p.fence = p_fence AND p.state = 'held'
                    AND (p.lease_until > clock_timestamp()
                         OR NOT EXISTS (SELECT FROM lease.admitted_edit e WHERE e.fence = p_fence)));
END
$$;

-- A login that may pin can edit the rows of a pin whose fence and claim id it presents.
CREATE OR REPLACE FUNCTION lease.is_presented(p_fence bigint, p_claim_id uuid) RETURNS boolean
LANGUAGE sql STABLE AS $$
  SELECT (current_setting('lease.fence', true) = p_fence::text
          AND lower(current_setting('lease.claim_id', true)) = p_claim_id::text
          AND has_schema_privilege(session_user, 'lease_guard', 'USAGE')) IS TRUE
$$;

CREATE OR REPLACE FUNCTION lease.more_about(p_kind text, p_lease text) RETURNS text
LANGUAGE sql AS $$ SELECT 'More: SELECT * FROM lease_guard.pinned' $$;

CREATE OR REPLACE FUNCTION lease.is_excepted(p_type text, p_id text) RETURNS boolean LANGUAGE sql AS 'SELECT false';
CREATE OR REPLACE FUNCTION lease.is_being_granted(p_fence bigint) RETURNS boolean LANGUAGE sql AS 'SELECT false';
CREATE OR REPLACE FUNCTION lease.yield_to_queued_start(p_type text) RETURNS void LANGUAGE sql AS '';
CREATE OR REPLACE FUNCTION lease.refuse_covered_type(p_type text) RETURNS void LANGUAGE sql AS '';
CREATE OR REPLACE FUNCTION lease.bring_back(p_type text) RETURNS void LANGUAGE sql AS '';
CREATE OR REPLACE FUNCTION lease.complete_guard(p_type text) RETURNS void LANGUAGE sql AS '';

CREATE OR REPLACE FUNCTION lease.set_version_column(p_type text, p_column text) RETURNS void
LANGUAGE sql AS $$
  SELECT lease.refuse_guard('a version column is for parked edits, which need the coordinator''s database', 'Leave it out.')
   WHERE p_column IS NOT NULL
$$;

CREATE OR REPLACE FUNCTION lease.assert_registrar() RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  IF NOT pg_has_role(lease.guard_owner(), 'USAGE') THEN
    RAISE EXCEPTION 'guarding a table requires the role %, which loaded the guard', lease.guard_owner()
      USING ERRCODE = 'insufficient_privilege';
  ELSIF current_setting('transaction_isolation') IN ('repeatable read', 'serializable') THEN
    PERFORM lease.refuse_guard('guards can be changed only under READ COMMITTED',
                               'An older snapshot could miss a run. Use BEGIN ISOLATION LEVEL READ COMMITTED');
  END IF;
  PERFORM pg_advisory_xact_lock(1279611205, 6);
END
$$;

CREATE OR REPLACE FUNCTION lease.unguard_table(p_type text) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  PERFORM lease.drop_side_guard(lease.registered(p_type));
  DELETE FROM lease.side_row r WHERE r.type = p_type;
  DELETE FROM lease.guarded g WHERE g.type = p_type;
END
$$;

CREATE OR REPLACE FUNCTION lease.repair_guard(p_type text) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  PERFORM lease.build_side_guard((lease.registered(p_type)).type);
END
$$;

CREATE OR REPLACE VIEW lease.guard_advice AS SELECT * FROM lease.link_advice;

CREATE OR REPLACE VIEW lease.guard_findings AS
  SELECT d.type, d.table_name, d.code, d.stops_starts, d.finding, d.remedy, false AS is_advice FROM lease.side_guard_damage d
  UNION ALL
  SELECT NULL, d.table_name, d.code, false, d.finding, d.remedy, false FROM lease.fenced_table_damage d
  UNION ALL
  SELECT a.type, a.table_name, a.code, false, a.finding, a.remedy, true FROM lease.guard_advice a;

CREATE OR REPLACE VIEW lease.admitted_edits AS
  SELECT e.fence, l.kind, l.lease, e.type, e.id, e.at, e.by, e.old, e.new, e.related_table
    FROM lease.admitted_edit e LEFT JOIN lease.guard_run l USING (fence);
