SET LOCAL ROLE lease_owner;

-- Confines the user-defined code that runs when a coordinator writes to a user's table: a fence column or a parked edit.

-- A guarded table is touched by functions made for it (lease_stamp), which belong to lease_stamper or lease_editor: triggers, checks and types of
-- strangers run in them with those roles' rights. They could alter such a function's attributes, never its text. But what they set without LOCAL
-- outlives the SET clauses of every function around them; a cursor WITH HOLD is run at the commit, with the session's rights; and a statement that they
-- prepare under a name of ours would be ours. So each of these functions begins with settings_as and ends with assert_settings_kept,
-- in whose texts every name is qualified: the search_path is what is in doubt.
CREATE OR REPLACE FUNCTION lease.session_settings() RETURNS text[]
LANGUAGE plpgsql AS $$
BEGIN
  RETURN ARRAY[pg_catalog.current_setting('search_path'), pg_catalog.current_setting('role'), pg_catalog.current_setting('synchronous_commit'),
    pg_catalog.current_setting('lock_timeout'), pg_catalog.current_setting('statement_timeout'), pg_catalog.current_setting('idle_in_transaction_session_timeout'),
    pg_catalog.current_setting('transaction_timeout', true), pg_catalog.current_setting('transaction_read_only'), pg_catalog.current_setting('default_transaction_read_only'),
    pg_catalog.current_setting('default_transaction_isolation'), pg_catalog.current_setting('client_encoding'), pg_catalog.current_setting('DateStyle'),
    pg_catalog.current_setting('IntervalStyle'), pg_catalog.current_setting('TimeZone'), pg_catalog.current_setting('bytea_output'),
    pg_catalog.current_setting('extra_float_digits'), pg_catalog.current_setting('standard_conforming_strings'), pg_catalog.current_setting('lease.stamping', true),
    pg_catalog.current_setting('client_min_messages'), pg_catalog.current_setting('idle_session_timeout'), pg_catalog.current_setting('client_connection_check_interval'),
    pg_catalog.current_setting('array_nulls'), pg_catalog.current_setting('row_security'), pg_catalog.current_setting('work_mem'),
    pg_catalog.current_setting('enable_indexscan'), pg_catalog.current_setting('enable_bitmapscan'), pg_catalog.current_setting('enable_nestloop'),
    (SELECT pg_catalog.count(*) FROM pg_catalog.pg_cursor() c WHERE c.is_holdable)::pg_catalog.text,
    -- How many prepared statements there are, and when the newest one was prepared. Nobody can take one away, or put his own in its place,
    -- without changing one of the two.
    (SELECT pg_catalog.concat_ws('/', pg_catalog.count(*), pg_catalog.max(p.prepare_time)) FROM pg_catalog.pg_prepared_statement() p)];
END
$$;

-- No rollback brings back what was prepared, and no function of ours stands around what runs in the commit. Whoever hears this notice sets the session up anew behind
-- the transaction, before all else (common/db.h).
CREATE OR REPLACE FUNCTION lease.distrust_session() RETURNS void
LANGUAGE plpgsql SET client_min_messages = notice AS $$
BEGIN
  RAISE NOTICE 'user-defined code may have changed the session' USING ERRCODE = 'LE016';
END
$$;

DROP FUNCTION IF EXISTS lease.give_session_up();   -- its name before

-- The settings now, for assert_settings_kept. LE012 unless it is that role who runs, and under the search_path that the function was made with:
-- the first thing in such a function, before anything of the table.
CREATE OR REPLACE FUNCTION lease.settings_as(p_role text) RETURNS text[]
LANGUAGE plpgsql AS $$
BEGIN
  IF CURRENT_USER OPERATOR(pg_catalog.<>) p_role::pg_catalog.name OR pg_catalog.current_setting('search_path') OPERATOR(pg_catalog.<>) 'pg_catalog, pg_temp'::pg_catalog.text THEN
    RAISE EXCEPTION 'a function of a guarded table was altered' USING ERRCODE = 'LE012', HINT = 'lease.guard_findings names it, and lease.repair_guard restores it.';
  END IF;
  RETURN lease.session_settings();
END
$$;

-- LE015 if a stranger's code has changed them. The rollback of the caller's subtransaction puts them back.
CREATE OR REPLACE FUNCTION lease.assert_settings_kept(p_before text[]) RETURNS void
LANGUAGE plpgsql AS $$
DECLARE
  v_now constant pg_catalog.text[] := lease.session_settings();
BEGIN
  IF p_before OPERATOR(pg_catalog.<>) v_now THEN
    PERFORM lease.distrust_session();
    RAISE EXCEPTION 'code on the guarded table changed the session' USING ERRCODE = 'LE015',
      HINT = 'One of its triggers, checks or types calls SET or set_config (give that function a SET clause instead), prepares a statement, or leaves a cursor WITH HOLD.';
  END IF;
END
$$;

-- The last thing in a transaction in which a stranger's code has run. What that has left for the commit runs there with the session's own rights: it writes to no table any
-- more. It can still set, prepare and lock what outlives the commit.
CREATE OR REPLACE FUNCTION lease.distrust_commit() RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  PERFORM pg_catalog.pg_advisory_unlock_all();
  PERFORM pg_catalog.set_config('transaction_read_only', 'on', true);
  PERFORM lease.distrust_session();
END
$$;

-- The word that lease.apply says before it stamps rows of a table, or edits one: good for that table, in this transaction.
CREATE OR REPLACE FUNCTION lease.stamping_token(p_relation oid) RETURNS text
LANGUAGE sql AS $$
  SELECT encode(sha256(convert_to(s.secret || ' ' || p_relation || ' ' || pg_current_xact_id()::text, 'UTF8')), 'hex') FROM lease.stamping_secret s
$$;

-- Of lease_guard_stamper, and of lease_guard_editor where a table takes edits, of which all the same is true. Whatever a stamp runs in a stranger's table has the stamper's rights on every guarded table: triggers, and at no depth
-- of triggers checks, domains, generated columns and index expressions. It has not his word, and what a trigger does is never a start's.
CREATE OR REPLACE FUNCTION lease.guard_stamper() RETURNS trigger
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  IF pg_trigger_depth() <> 1 OR current_setting('lease.stamping', true) IS DISTINCT FROM lease.stamping_token(TG_RELID) THEN
    RAISE EXCEPTION 'only lease.apply may update %.% as %', TG_TABLE_SCHEMA, TG_TABLE_NAME, CASE TG_NAME WHEN 'lease_guard_editor' THEN 'lease_editor' ELSE 'lease_stamper' END
      USING ERRCODE = 'LE013';
  END IF;
  RETURN NULL;
END
$$;

-- Of the key of a table, for the texts of its functions: keys, the declarations of one array for each column; tables, what stands in a list of tables, and
-- is_in, how a row t is found in it by those arrays; id, the id of a row t; spelled, the ids as the types of the key spell them.
-- is_exact: keys that are equal are spelled alike (not so: numeric, float, a collation that ignores case).
CREATE OR REPLACE FUNCTION lease.key_texts(p_relation regclass, OUT keys text, OUT tables text, OUT is_in text, OUT id text, OUT spelled text, OUT is_exact boolean)
LANGUAGE sql STABLE SET search_path = pg_catalog, pg_temp AS $$
  WITH k AS (
    SELECT q.*, EXISTS (SELECT FROM pg_cast c WHERE c.castsource = q.type::regtype AND c.casttarget = 'text'::regtype AND c.castmethod = 'f') AS has_cast,
           -- The last one is all that is left: it may have colons of its own.
           CASE WHEN q.n < q.of THEN format('split_part(i, '':'', %s)', q.n)
                ELSE format('substr(i, %s + %s)', (SELECT string_agg(format('length(split_part(i, '':'', %s))', b), ' + ') FROM generate_series(1, q.n - 1) b), q.n) END AS part
      FROM (SELECT o.*, row_number() OVER () AS n, count(*) OVER () AS of FROM lease.key_of(p_relation) o) q),
  -- A key of one column is looked up at once; of several, or through partitions (which a list does not sort out), one after the other.
  how AS (SELECT c.relkind = 'r' AND (SELECT count(*) = 1 FROM k) AS at_once, format('%I.%I', n.nspname, c.relname) AS name
            FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace WHERE c.oid = p_relation),
  names AS (SELECT string_agg('k' || n, ', ' ORDER BY n) AS list FROM k)
  SELECT string_agg(CASE WHEN k.of = 1 THEN format('  k1 constant %s[] := p_ids::%s[];', k.type, k.type)
                         ELSE format('  k%s constant %s[] := ARRAY(SELECT %s FROM unnest(p_ids) WITH ORDINALITY AS u (i, n) ORDER BY n)::%s[];', k.n, k.type, k.part, k.type)
                    END, E'\n' ORDER BY k.n),
         CASE WHEN at_once THEN how.name ELSE format('unnest(%s) AS k (%s), %s', names.list, names.list, how.name) END,
         string_agg(format(CASE WHEN at_once THEN 't.%I %s ANY (k1)' ELSE 't.%I %s k.k%s' END, k.name, k.equals, k.n), ' AND ' ORDER BY k.n),
         format('concat_ws('':'', %s) COLLATE "C"', string_agg(CASE WHEN k.type = 'bpchar' THEN format('rtrim(t.%I::text)', k.name) ELSE format('t.%I', k.name) END, ', ' ORDER BY k.n)),
         -- A type without a cast of its own to text is cast by its output function.
         CASE WHEN count(*) = 1 AND NOT bool_or(k.has_cast) THEN 'k1::text[]'
              ELSE format('ARRAY(SELECT concat_ws('':'', %s) FROM unnest(%s) WITH ORDINALITY AS u (%s, n) ORDER BY n)', string_agg('u.k' || k.n, ', ' ORDER BY k.n), names.list, names.list) END,
         bool_and(k.is_exact)
    FROM k, how, names GROUP BY how.at_once, how.name, names.list
$$;

GRANT EXECUTE ON FUNCTION lease.guard_stamper TO PUBLIC;
GRANT USAGE ON SCHEMA lease TO lease_editor;
GRANT EXECUTE ON FUNCTION lease.session_settings, lease.distrust_session, lease.settings_as, lease.assert_settings_kept TO lease_stamper, lease_editor;

RESET ROLE;
