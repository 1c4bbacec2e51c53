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

-- Each schema can guard the same type. The guard's tables and functions know a guard by
-- its key: the type, and for a further schema also @ and a number. Users name it <type>@<schema>.
CREATE OR REPLACE VIEW lease.guard_names AS
  SELECT g.type AS key, t.type, t.schema_name, t.table_name, t.type || '@' || t.schema_name AS name
    FROM lease.guarded g LEFT JOIN pg_class c ON c.oid = g.relation LEFT JOIN pg_namespace n ON n.oid = c.relnamespace,
         LATERAL (SELECT split_part(g.type, '@', 1), coalesce(n.nspname, g.schema_name)::text,
                         coalesce(c.relname, g.table_name)::text) t (type, schema_name, table_name);

-- The key for a name, or for a type that only one schema guards. Otherwise the cause.
CREATE OR REPLACE FUNCTION lease.find_guard(p_name text, OUT key text, OUT cause text)
LANGUAGE plpgsql STABLE AS $$
DECLARE
  v_type constant text := split_part(p_name, '@', 1);
  v_schema text;
BEGIN
  SELECT CASE count(*) WHEN 1 THEN min(n.key) END INTO key FROM lease.guard_names n WHERE p_name IN (n.type, n.name, n.key);
  IF key IS NULL THEN
    SELECT min(n.schema_name) INTO v_schema FROM lease.guard_names n WHERE n.type = v_type;
    cause := CASE WHEN v_schema IS NULL THEN format('no table is guarded as %s', coalesce(p_name, 'NULL'))
                  WHEN p_name <> v_type THEN format('%s is guarded in schema %s, but not in %s', v_type, v_schema,
                                                    substr(p_name, length(v_type) + 2))
                  ELSE format('several schemas guard %1$s: name one, as in %1$s@%2$s; a client of 0.4.0 or later '
                              'follows its search_path', v_type, v_schema) END;
  END IF;
END
$$;

-- A migration that is repeated after its tables were dropped finds its own registration.
CREATE OR REPLACE FUNCTION lease.forget_dropped(p_type text) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  PERFORM lease.unguard_table(n.name) FROM lease.guarded g JOIN lease.guard_names n ON n.key = g.type
    WHERE (g.type = p_type OR n.type = split_part(p_type, '@', 1) AND to_regnamespace(quote_ident(n.schema_name)) IS NULL)
      AND NOT EXISTS (SELECT FROM pg_class c WHERE c.oid = g.relation);
END
$$;

-- The key of the type's guard in the table's schema, or else a free one.
CREATE OR REPLACE FUNCTION lease.key_for(p_table regclass, p_type text) RETURNS text
LANGUAGE sql AS $$
  SELECT coalesce(min(n.key) FILTER (WHERE to_regnamespace(quote_ident(n.schema_name)) = c.relnamespace),
                  p_type || '@' || max(coalesce(nullif(split_part(n.key, '@', 2), '')::int, 1)) + 1, p_type)
    FROM lease.guard_names n LEFT JOIN pg_class c ON c.oid = p_table WHERE n.type = p_type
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
DECLARE
  g constant lease.guarded := lease.registered(p_type);
BEGIN
  PERFORM lease.drop_side_guard(g);
  DELETE FROM lease.side_row r WHERE r.type = g.type;
  DELETE FROM lease.guarded x WHERE x.type = g.type;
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
