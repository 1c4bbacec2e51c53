-- The guard for an application's own PostgreSQL 14 or later. It needs no superuser and no coordinator in that database.
--
--   psql -1 -v ON_ERROR_STOP=1 -f guard.sql 'host=… dbname=… user=<the owner of the tables>'
--
-- Load it again to upgrade; guards and pins stay. An older file refuses to replace a newer one.
-- docs/tables/own-database.md is the manual. The build assembles this file from sql/standalone/ and sql/functions/guard/.

DO $$
DECLARE
  v_loaded int;
BEGIN
  IF pg_catalog.to_regclass('lease.journal') IS NOT NULL THEN
    RAISE EXCEPTION 'this is a coordinator''s database, which has the guard already' USING ERRCODE = 'LE020';
  ELSIF pg_catalog.current_setting('server_encoding') <> 'UTF8' THEN
    RAISE EXCEPTION 'this database is encoded in %, and the guard needs UTF8', pg_catalog.current_setting('server_encoding')
      USING ERRCODE = 'LE020';
  ELSIF EXISTS (SELECT FROM pg_catalog.pg_namespace n
                 WHERE n.nspname IN ('lease', 'lease_stamp', 'lease_guard') AND pg_catalog.pg_get_userbyid(n.nspowner) <> current_user) THEN
    RAISE EXCEPTION 'the schema lease, lease_stamp or lease_guard is owned by another role'
      USING ERRCODE = '42501', HINT = 'Load the file as the owner of these schemas.';
  ELSIF pg_catalog.to_regprocedure('lease_guard.version()') IS NOT NULL THEN
    EXECUTE 'SELECT lease_guard.version()' INTO v_loaded;
    IF v_loaded > 4 THEN
      RAISE EXCEPTION 'this file is version 4 of the guard, and version % is loaded', v_loaded USING ERRCODE = 'LE102';
    END IF;
    -- With a fact that the catalog lacks, the next pin generates the guard's functions again if they are outdated.
    UPDATE lease.guarded SET facts = facts || ROW(0, 'reloaded', '', '')::lease.guard_fact;
    RETURN;
  END IF;

  CREATE SCHEMA lease;
  CREATE SCHEMA lease_stamp;
  CREATE SCHEMA lease_guard;

  -- The types and tables in lease are as in the coordinator's database; sql/schema.sql describes them.
  CREATE TYPE lease.guard_fact AS (no int, kind text COLLATE "C", subject text COLLATE "C", value text COLLATE "C");
  CREATE TYPE lease.named_link AS (role text, relation regclass, columns text[], parent regclass, parent_columns text[]);
  CREATE TYPE lease.table_read AS (relation regclass, columns text[]);

  CREATE TABLE lease.guarded (
    type          text COLLATE "C" PRIMARY KEY,
    relation      regclass NOT NULL CONSTRAINT table_is_guarded_once UNIQUE,
    schema_name   name NOT NULL,
    table_name    name NOT NULL,
    key_columns   text[] NOT NULL,
    key_types     text[] NOT NULL,
    columns       text[] NOT NULL,
    label         text NOT NULL,
    registered_at timestamptz NOT NULL DEFAULT clock_timestamp(),
    registered_by text NOT NULL DEFAULT session_user,
    has_side_rows boolean NOT NULL DEFAULT false,
    facts         lease.guard_fact[]
  );
  CREATE TABLE lease.guard_member (
    type           text COLLATE "C" NOT NULL REFERENCES lease.guarded ON DELETE CASCADE,
    no             int NOT NULL,
    parent_no      int,
    role           text NOT NULL,
    relation       regclass NOT NULL,
    foreign_key    name,
    is_shared      boolean NOT NULL,
    columns        text[],
    parts          regclass[],
    schema_name    name,
    table_name     name,
    own_columns    text[],
    parent_columns text[],
    bound          jsonb,
    bound_oid      oid,
    PRIMARY KEY (type, no),
    FOREIGN KEY (type, parent_no) REFERENCES lease.guard_member ON DELETE CASCADE
  );
  CREATE TABLE lease.guard_ignored (
    type       text COLLATE "C" NOT NULL REFERENCES lease.guarded ON DELETE CASCADE,
    relation   regclass NOT NULL,
    link       text NOT NULL DEFAULT '',
    is_assumed boolean NOT NULL DEFAULT false,
    PRIMARY KEY (type, relation, link)
  );
  CREATE TABLE lease.side_row (
    fence bigint,
    id    text COLLATE "C" NOT NULL,
    type  text COLLATE "C" NOT NULL,
    PRIMARY KEY (id, type)
  ) WITH (fillfactor = 45);
  CREATE TABLE lease.guard_stripe (
    type         text COLLATE "C" NOT NULL REFERENCES lease.guarded ON DELETE CASCADE,
    no           int NOT NULL,
    fence        bigint,
    wanted_until timestamptz,
    PRIMARY KEY (type, no),
    CONSTRAINT new_fence_conflicts_with_key_share UNIQUE (fence, no, type)
  ) WITH (fillfactor = 30);
  CREATE TABLE lease.relinked (type text COLLATE "C" NOT NULL, id text COLLATE "C" NOT NULL);
  CREATE INDEX relinked_by_id ON lease.relinked (id, type);
  ALTER TABLE lease.relinked REPLICA IDENTITY FULL;
  CREATE TABLE lease.admitted_edit (
    fence         bigint NOT NULL,
    type          text COLLATE "C" NOT NULL,
    id            text COLLATE "C" NOT NULL,
    at            timestamptz NOT NULL,
    by            text NOT NULL,
    old           jsonb,
    new           jsonb,
    related_table text
  );
  CREATE INDEX admitted_edit_by_fence ON lease.admitted_edit (fence);
  ALTER TABLE lease.admitted_edit REPLICA IDENTITY FULL;

  -- The copy of a grant. Any state but 'held' is final.
  CREATE TABLE lease.pin (
    fence       bigint PRIMARY KEY,
    claim_id    uuid NOT NULL,
    run         text COLLATE "C" NOT NULL,
    holder      text NOT NULL,
    state       text NOT NULL DEFAULT 'held'
                CHECK (state IN ('held', 'ended', 'changed', 'superseded', 'revoked', 'lost')),
    since       timestamptz NOT NULL DEFAULT clock_timestamp(),
    lease_until timestamptz NOT NULL,
    -- When the server started. After a failover or a restore, the run's own results may be missing.
    server      timestamptz NOT NULL DEFAULT pg_postmaster_start_time(),
    is_revoking boolean NOT NULL DEFAULT false,   -- a revocation is waiting for a verified transaction
    digest      text   -- NULL until it is sealed
  ) WITH (fillfactor = 70);
  CREATE INDEX pin_by_run ON lease.pin (run, fence);
  CREATE INDEX pin_by_age ON lease.pin (since);

  -- The rows of a pin that is held, as they were named in one call.
  CREATE TABLE lease.pin_part (
    fence bigint REFERENCES lease.pin ON DELETE CASCADE,
    type  text COLLATE "C",
    hash  bytea,
    ids   text[],   -- NULL: the whole table
    PRIMARY KEY (fence, type, hash)
  );
  CREATE INDEX pin_part_by_type ON lease.pin_part (type, fence);
END
$$;

CREATE TABLE IF NOT EXISTS lease.fenced_table (
  relation    regclass PRIMARY KEY,
  table_name  text NOT NULL,
  column_name name NOT NULL
);

-- A pin that open edits have made busy. Unlogged, because a restart loses the pin anyway.
CREATE UNLOGGED TABLE IF NOT EXISTS lease.pin_wait (
  fence      bigint PRIMARY KEY,
  editors    text[] NOT NULL,   -- the virtual ids of the transactions that must end before it queues
  queue_ms   int NOT NULL DEFAULT 500,
  not_before timestamptz NOT NULL DEFAULT '-infinity'
);

CREATE OR REPLACE FUNCTION lease_guard.version() RETURNS int LANGUAGE sql IMMUTABLE AS 'SELECT 4';
