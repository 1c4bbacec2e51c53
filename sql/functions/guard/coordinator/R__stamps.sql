SET LOCAL ROLE lease_owner;

-- Resources by name, whether they are rows of lease.resource or of a guarded table: parts of lease.apply, which has pinned the search_path.
-- Only their owner may call them. A resource is <type>/<id>; where the type is that of a guarded table (lease.guarded), its stamp stands on that
-- table's row or its side row, and the functions that registration has made in the schema lease_stamp read and write it, with rights to the stamps alone.
-- Nobody is waited for: whoever has such a table or row locked makes its stamps unreadable, and the start that wants it busy.

-- Splits these names. p_guards: the types of guarded tables, or NULL where none is meant. <type>/* is no row. What is named twice comes twice.
CREATE OR REPLACE FUNCTION lease.split_targets(p_names text[], p_guards text[]) RETURNS lease.targets
LANGUAGE plpgsql STABLE AS $$
DECLARE
  v_split lease.targets := ROW(p_names, '{}'); v_type text; v_prefix text; v_all text; v_behind int; v_ids text[]; v_found int := 0;
BEGIN
  FOREACH v_type IN ARRAY coalesce(p_guards, '{}') LOOP
    v_prefix := v_type || '/'; v_all := v_type || '/*'; v_behind := length(v_type) + 2;   -- once, not for each name
    IF v_found = 0 AND starts_with(p_names[1], v_prefix) THEN
      v_ids := lease.ids_of_one_type(p_names, v_prefix);
      IF v_ids IS NOT NULL THEN
        RETURN ROW('{}', ARRAY[ROW(v_type, v_ids)::lease.named_rows])::lease.targets;
      END IF;
    END IF;
    v_ids := ARRAY(SELECT substr(u, v_behind) FROM unnest(p_names) u WHERE starts_with(u, v_prefix) AND u <> v_all);
    IF v_ids <> '{}' THEN
      v_split.rows := v_split.rows || ROW(v_type, v_ids)::lease.named_rows;
      v_found := v_found + cardinality(v_ids);
    END IF;
  END LOOP;
  IF v_found = cardinality(p_names) THEN
    v_split.plain := '{}';
  ELSIF v_found > 0 THEN
    v_split.plain := ARRAY(SELECT u FROM unnest(p_names) u WHERE lease.is_whole_type(u) OR split_part(u, '/', 1) <> ALL (p_guards));
  END IF;
  RETURN v_split;
END
$$;

-- The names without the prefix that all of them have; NULL if one has another, or is <type>/*. Most starts are over rows of one table, and as one text
-- ten thousand names take a quarter of the time that they take one by one.
CREATE OR REPLACE FUNCTION lease.ids_of_one_type(p_names text[], p_prefix text) RETURNS text[]
LANGUAGE plpgsql IMMUTABLE AS $$
DECLARE
  v_between constant text := chr(1);   -- in no name that a message brings; one that had it would make more ids than names
  v_names constant text := v_between || array_to_string(p_names, v_between) || v_between;
  v_ids constant text := replace(v_names, v_between || p_prefix, v_between);
  v_split text[];
BEGIN
  IF octet_length(v_names) - octet_length(v_ids) <> cardinality(p_names) * octet_length(p_prefix) OR position(v_between || '*' || v_between IN v_ids) > 0 THEN
    RETURN NULL;
  END IF;
  v_split := string_to_array(substr(v_ids, 2, length(v_ids) - 2), v_between);
  RETURN CASE WHEN cardinality(v_split) = cardinality(p_names) THEN v_split END;
END
$$;

-- Errors of a user's table are the start's own affair, whatever they are called: a trigger can raise any of them, an assertion can fail in it,
-- and the time of the statement can run out there. What the server really lacks, the next statement of ours meets as well; what an
-- administrator ends is FATAL, and is caught by nobody. So everything is caught where a table is touched.
DROP FUNCTION IF EXISTS lease.is_own_affair(text);   -- which said so of some

-- Reads stamps of one type, and what cannot be read as none: whoever stamps meets the same obstacle, and says so.
CREATE OR REPLACE FUNCTION lease.read_stamps(p_type text, p_ids text[]) RETURNS bigint[]
LANGUAGE plpgsql AS $$
DECLARE
  v_found bigint[]; v_all bigint[] := '{}'; v_id text;
BEGIN
  BEGIN
    EXECUTE format('SELECT lease_stamp.%I($1)', p_type || '.stamps') INTO v_found USING p_ids;
    RETURN coalesce(v_found, '{}');
  EXCEPTION
    WHEN data_exception THEN
      IF cardinality(p_ids) = 1 THEN RETURN '{}'; END IF;
    WHEN OTHERS OR assert_failure OR query_canceled THEN
      RETURN '{}';
  END;
  -- One id of many that is none must not hide the stamps of the others.
  FOREACH v_id IN ARRAY p_ids LOOP
    v_all := v_all || lease.read_stamps(p_type, ARRAY[v_id]);
  END LOOP;
  RETURN v_all;
END
$$;

-- The stamps that these resources carry now, read without a lock.
CREATE OR REPLACE FUNCTION lease.stamps_on(p_targets lease.targets) RETURNS bigint[]
LANGUAGE plpgsql AS $$
DECLARE
  v_found bigint[]; v_lock_timeout constant text := current_setting('lock_timeout'); r lease.named_rows;
BEGIN
  SELECT array_agg(DISTINCT x.fence) INTO v_found FROM lease.resource x WHERE x.resource = ANY (p_targets.plain) AND x.fence IS NOT NULL;
  IF p_targets.rows <> '{}' THEN
    PERFORM set_config('lock_timeout', '1ms', true);
    FOREACH r IN ARRAY p_targets.rows LOOP
      v_found := v_found || lease.read_stamps(r.type, r.ids);
    END LOOP;
    PERFORM set_config('lock_timeout', v_lock_timeout, true);
    SELECT array_agg(DISTINCT u) INTO v_found FROM unnest(v_found) u;
  END IF;
  RETURN v_found;
END
$$;

-- Those of these stamps that are dead by a plain read: no lease has them, or one that has ended or was overtaken.
CREATE OR REPLACE FUNCTION lease.dead_among(p_stamps bigint[]) RETURNS bigint[]
LANGUAGE sql STABLE AS $$
  SELECT coalesce(array_agg(u.fence), '{}')
    FROM unnest(p_stamps) AS u (fence)
   WHERE (SELECT true FROM lease.lease x   -- a look by key each: an anti-join may choose to scan
           WHERE x.fence = u.fence
             AND (x.state = 'held' OR x.state IN ('free', 'ready') AND x.claim_id IS NOT NULL AND NOT x.overtaken)) IS NULL
$$;

-- Stamps on guarded rows that are dead without a look at any of them: those below a number. Reading the stamps of ten thousand rows costs a quarter of
-- setting them, and mostly tells that the last settlement has ended. lease.announce_stamping and lease.dead_below spare it.
--
-- Whoever is about to draw a fence that may stamp such rows, now or by covers to come, first locks the number that comes next, shared, to the end of his
-- transaction. Whoever asks reads the sequence, then those locks, then, in a snapshot taken after them, the leases. A stamp below both the sequence and
-- every lock belongs to a transaction that had ended by then. So its lease is among those seen, unless nobody has it any more.
-- In this order no fence slips through: one that was not announced when the locks were read is drawn after the sequence was.
CREATE OR REPLACE FUNCTION lease.announce_stamping() RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  PERFORM pg_advisory_xact_lock_shared(332::bigint << 53 | lease.last_fence() + 1);
END
$$;

-- The lowest number that this transaction has locked so, or that any other one has. NULL: there is none. (332 is any mark that fits beside a fence in the key of a lock.)
CREATE OR REPLACE FUNCTION lease.announced_from(p_by_this_one boolean) RETURNS bigint
LANGUAGE plpgsql AS $$
BEGIN
  RETURN (SELECT min((l.classid::bigint << 32 | l.objid::bigint) & (1::bigint << 53) - 1) FROM pg_locks l
           WHERE l.locktype = 'advisory' AND l.objsubid = 1 AND l.classid::bigint >> 21 = 332 AND (l.pid = pg_backend_pid()) = p_by_this_one
             AND l.database = (SELECT d.oid FROM pg_database d WHERE d.datname = current_database()));
END
$$;

-- Whether this transaction has stamped rows with this fence, and not written its lease yet: then it is in lease.apply. A login that cannot call it
-- is spared a scan of all locks.
CREATE OR REPLACE FUNCTION lease.is_being_granted(p_fence bigint) RETURNS boolean
LANGUAGE plpgsql AS $$
BEGIN
  RETURN (pg_has_role(session_user, 'lease_coordinator', 'MEMBER') OR pg_has_role(session_user, 'lease_owner', 'MEMBER'))
         AND coalesce(lease.announced_from(true) <= p_fence, false);
END
$$;

-- Whether a run other than this one covers, may come to cover, or could still finish over rows of guarded tables.
CREATE OR REPLACE FUNCTION lease.has_others_over_rows(p_kind text, p_lease text) RETURNS boolean
LANGUAGE plpgsql AS $$
BEGIN
  RETURN EXISTS (SELECT FROM lease.lease x   -- these conditions are those of the index lease_over_rows
                  WHERE (x.guarded OR x.covering IS NOT NULL) AND (x.state = 'held' OR x.state = 'free' AND x.claim_id IS NOT NULL AND NOT x.overtaken)
                    AND NOT (x.kind = p_kind AND x.lease = p_lease));
END
$$;

-- The number, or NULL where there is such a run: then the stamps must be read. One that was given up half-way is such a run until an operator resolves it
-- (lease.cases), or somebody else takes its rows.
-- p_kind, p_lease: the run that asks, whose own row is locked.
CREATE OR REPLACE FUNCTION lease.dead_below(p_kind text, p_lease text) RETURNS bigint
LANGUAGE plpgsql AS $$
DECLARE
  v_next bigint; v_announced bigint;
BEGIN
  IF lease.has_others_over_rows(p_kind, p_lease) THEN   -- mostly the same as below, and cheaper than a look at all locks
    RETURN NULL;
  END IF;
  v_next := lease.last_fence() + 1;
  v_announced := lease.announced_from(false);
  IF lease.has_others_over_rows(p_kind, p_lease) THEN
    RETURN NULL;
  END IF;
  RETURN least(v_next, v_announced);
END
$$;

-- How many of these resources carry this stamp, and the first of them by name.
CREATE OR REPLACE FUNCTION lease.stamped_with(p_targets lease.targets, p_fence bigint, OUT count bigint, OUT first text)
LANGUAGE plpgsql AS $$
DECLARE
  v_count bigint; v_first text; v_lock_timeout constant text := current_setting('lock_timeout'); r lease.named_rows;
BEGIN
  SELECT count(*), min(x.resource) INTO count, first FROM lease.resource x WHERE x.resource = ANY (p_targets.plain) AND x.fence = p_fence;
  FOREACH r IN ARRAY p_targets.rows LOOP
    BEGIN
      PERFORM set_config('lock_timeout', '1ms', true);
      EXECUTE format('SELECT lease_stamp.%I($1, $2), lease_stamp.%I($1, $2)', r.type || '.stamped', r.type || '.blocker') INTO v_count, v_first USING p_fence, r.ids;
      count := count + v_count;
      first := least(first, r.type || '/' || v_first COLLATE "C");
    EXCEPTION WHEN OTHERS OR assert_failure OR query_canceled THEN
      NULL;   -- who it is that has the resource stays untold
    END;
  END LOOP;
  PERFORM set_config('lock_timeout', v_lock_timeout, true);
END
$$;

-- Stamps these rows of guarded tables, where they carry no stamp, one of p_dead or one below p_below (which may be NULL); returns how many. The caller has the
-- subtransaction and the lock_timeout. Any error of the table is raised as it is. LE014: a row is not there; its name is the message.
DROP FUNCTION IF EXISTS lease.stamp_rows(lease.named_rows[], bigint, bigint[]);   -- before it had p_below
CREATE OR REPLACE FUNCTION lease.stamp_rows(p_rows lease.named_rows[], p_fence bigint, p_dead bigint[], p_below bigint) RETURNS bigint
LANGUAGE plpgsql AS $$
DECLARE
  v_count bigint; v_all bigint := 0; v_missing text; r lease.named_rows;
BEGIN
  FOREACH r IN ARRAY p_rows LOOP
    PERFORM set_config('lease.stamping', lease.stamping_token(g.relation), true) FROM lease.guarded g WHERE g.type = r.type;
    EXECUTE format('SELECT lease_stamp.%I($1, $2, $3, $4)', r.type || '.stamp') INTO v_count USING p_fence, r.ids, coalesce(p_dead, '{}'), p_below;
    IF v_count < cardinality(r.ids) THEN
      EXECUTE format('SELECT lease_stamp.%I($1)', r.type || '.missing') INTO v_missing USING r.ids;
      IF v_missing IS NOT NULL THEN
        RAISE EXCEPTION USING ERRCODE = 'LE014', MESSAGE = r.type || '/' || v_missing;
      END IF;
    END IF;
    v_all := v_all + v_count;
  END LOOP;
  RETURN v_all;
END
$$;

-- One of these rows that is `missing`, or that somebody has `locked`; NULL if none is, or it cannot be told (the table itself is locked). Leaves no lock.
DROP FUNCTION IF EXISTS lease.locked_row(lease.named_rows[]);
CREATE OR REPLACE FUNCTION lease.row_that_is(p_what text, p_rows lease.named_rows[]) RETURNS text
LANGUAGE plpgsql AS $$
DECLARE
  v_id text; r lease.named_rows;
BEGIN
  FOREACH r IN ARRAY p_rows LOOP
    BEGIN
      PERFORM set_config('lock_timeout', '1ms', true);
      EXECUTE format('SELECT lease_stamp.%I($1)', r.type || '.' || p_what) INTO v_id USING r.ids;
      RAISE EXCEPTION 'looked' USING ERRCODE = 'object_in_use';
    EXCEPTION WHEN OTHERS OR assert_failure OR query_canceled THEN
      IF v_id IS NOT NULL THEN
        RETURN r.type || '/' || v_id;
      END IF;
    END;
  END LOOP;
  RETURN NULL;
END
$$;

-- Marks the lapsed leases overtaken of whose rows one carries this stamp by now, though it did not carry theirs any more: it was deleted and inserted anew, or
-- somebody took the stamp off. Such an edit was recorded. Returns those among p_here, which the caller has in hand and marks himself.
-- Waits for nobody: 55006 where another transaction has such a lease in hand.
DROP FUNCTION IF EXISTS lease.has_lost_rows(bigint);   -- which asked at the finish, when the stamps may have gone again
CREATE OR REPLACE FUNCTION lease.overtake_edited(p_rows lease.named_rows[], p_fence bigint, p_here bigint[]) RETURNS bigint[]
LANGUAGE plpgsql AS $$
DECLARE
  v_count bigint; v_here bigint[] := '{}'; r record;
BEGIN
  FOR r IN
    SELECT e.fence, e.type, array_agg(DISTINCT e.id) AS ids
      FROM lease.admitted_edit e JOIN lease.lease l ON l.fence = e.fence
     WHERE e.fence <> p_fence AND e.type IN (SELECT u.type FROM unnest(p_rows) u) AND e.id <> '*'
       AND l.state IN ('held', 'free', 'ready') AND l.claim_id IS NOT NULL AND NOT l.overtaken
     GROUP BY 1, 2
  LOOP
    EXECUTE format('SELECT lease_stamp.%I($1, $2)', r.type || '.stamped') INTO v_count USING p_fence, r.ids;
    IF v_count > 0 AND r.fence = ANY (p_here) THEN
      v_here := v_here || r.fence;
    ELSIF v_count > 0 THEN
      PERFORM FROM lease.lease l WHERE l.fence = r.fence FOR NO KEY UPDATE SKIP LOCKED;
      IF NOT FOUND THEN
        RAISE EXCEPTION 'an expired lease over the same rows is locked by another transaction' USING ERRCODE = 'object_in_use';
      END IF;
      UPDATE lease.lease l SET overtaken = true WHERE l.fence = r.fence;
    END IF;
  END LOOP;
  RETURN v_here;
END
$$;

RESET ROLE;
