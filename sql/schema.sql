-- The tables and types that sql/migrations creates. Generated for reading: do not edit or load it.

-- Edits of rows that a lapsed lease covers which may still be finished: what its run was based on has changed.
CREATE TABLE lease.admitted_edit (
  fence bigint NOT NULL,
  type text COLLATE "C" NOT NULL,
  id text COLLATE "C" NOT NULL,
  at timestamp with time zone NOT NULL,
  by text NOT NULL,
  old jsonb,
  new jsonb,
  related_table text
);
CREATE INDEX admitted_edit_by_fence ON lease.admitted_edit USING btree (fence);

-- The outboxes that an operator has taken over from another installation.
CREATE TABLE lease.adopted_outbox (
  place text COLLATE "C" NOT NULL,
  adopted_at timestamp with time zone NOT NULL,
  CONSTRAINT adopted_outbox_pkey PRIMARY KEY (place)
);

-- Each adopted database, with the highest fence that it remembered. This installation has skipped the fences between issued and floor.
CREATE TABLE lease.adoption (
  floor bigint NOT NULL,
  issued bigint NOT NULL,
  remembered bigint NOT NULL,
  database text COLLATE "C",
  CONSTRAINT adoption_pkey PRIMARY KEY (floor)
);

-- What the last leasectl apply has left undone, and the jobs that were refused the name of another database's job.
CREATE TABLE lease.application_fault (
  problem text NOT NULL,
  subject text COLLATE "C" NOT NULL,
  database text COLLATE "C" NOT NULL,
  cause text NOT NULL,
  since timestamp with time zone NOT NULL,
  CONSTRAINT application_fault_pkey PRIMARY KEY (subject, problem, database),
  CONSTRAINT application_fault_problem_check CHECK (problem = ANY (ARRAY['setup_differs'::text, 'not_adopted'::text, 'name_taken'::text, 'name_shared'::text]))
);

-- The released periods of which not every transfer is known to have had an item.
CREATE TABLE lease.arriving_release (
  kind text COLLATE "C" NOT NULL,
  lease text COLLATE "C" NOT NULL,
  count_at timestamp with time zone,   -- when its items are next counted; NULL until the last one has arrived
  CONSTRAINT arriving_release_lease_kind_fkey FOREIGN KEY (lease, kind) REFERENCES lease.period_history(lease, kind) ON DELETE CASCADE,
  CONSTRAINT arriving_release_pkey PRIMARY KEY (lease, kind)
);
CREATE INDEX arriving_release_due ON lease.arriving_release USING btree (count_at);

CREATE TABLE lease.attempt (
  topic text COLLATE "C" NOT NULL,
  partition integer NOT NULL,
  offset_ bigint NOT NULL,
  tries integer NOT NULL,
  CONSTRAINT attempt_pkey PRIMARY KEY (topic, partition, offset_)
);

-- The input partitions that each coordinator last said it reads or has halted.
CREATE TABLE lease.attendance (
  instance text COLLATE "C" NOT NULL,
  at timestamp with time zone NOT NULL,
  topics text[] NOT NULL,
  partitions integer[] NOT NULL,
  CONSTRAINT attendance_pkey PRIMARY KEY (instance)
);

-- The grants over guarded rows in generations that can still finish.
CREATE TABLE lease.basis_grant (
  fence bigint NOT NULL,
  kind text COLLATE "C" NOT NULL,
  lease text COLLATE "C" NOT NULL,
  generation integer NOT NULL,
  types text[] NOT NULL,
  is_watched boolean NOT NULL DEFAULT true,
  CONSTRAINT basis_grant_pkey PRIMARY KEY (fence)
);
CREATE INDEX basis_grant_by_lease ON lease.basis_grant USING btree (lease, kind);

-- What each kind's rate, budget and brake have counted.
CREATE TABLE lease.brake (
  kind text COLLATE "C" NOT NULL,
  failures bigint NOT NULL DEFAULT 0,
  braked_at timestamp with time zone,
  probes integer NOT NULL DEFAULT 0,
  probe_at timestamp with time zone,
  granted bigint NOT NULL DEFAULT 0,
  begun bigint NOT NULL DEFAULT 0,
  budget_from bigint NOT NULL DEFAULT 0,
  is_spent boolean NOT NULL DEFAULT false,
  CONSTRAINT brake_kind_fkey FOREIGN KEY (kind) REFERENCES lease.kind(kind) ON UPDATE CASCADE ON DELETE CASCADE,
  CONSTRAINT brake_pkey PRIMARY KEY (kind)
);

-- Items that have joined a waiting bundle and are not in its payload yet.
CREATE TABLE lease.bundle_tail (
  kind text COLLATE "C" NOT NULL,
  bundle text COLLATE "C" NOT NULL,
  bytes integer NOT NULL,
  items text NOT NULL,
  CONSTRAINT bundle_tail_pkey PRIMARY KEY (bundle, kind, bytes)
);

-- Which bundle an item is in. It shares the state of that lease.
CREATE TABLE lease.bundled_item (
  kind text COLLATE "C" NOT NULL,
  lease text COLLATE "C" NOT NULL,
  bundle text COLLATE "C",
  earlier text[] COLLATE "C",
  CONSTRAINT bundled_item_pkey PRIMARY KEY (lease, kind)
);

-- The periods that each job owes, as it last reported. Their leases are not purged.
CREATE TABLE lease.calendar (
  kind text COLLATE "C" NOT NULL,
  job text COLLATE "C" NOT NULL,
  every text NOT NULL,
  first text COLLATE "C" NOT NULL,
  next text COLLATE "C" NOT NULL,
  zone text NOT NULL,
  delay_ms bigint NOT NULL,
  late_ms bigint NOT NULL,
  after text COLLATE "C",
  reported_at timestamp with time zone NOT NULL,
  CONSTRAINT calendar_pkey PRIMARY KEY (job, kind)
);

CREATE TABLE lease.command (
  no smallint NOT NULL,
  command text COLLATE "C" NOT NULL,
  by_holder boolean NOT NULL,
  meaning text NOT NULL,
  modes text[] NOT NULL,   -- the modes of the kinds that accept it
  CONSTRAINT command_command_key UNIQUE (command),
  CONSTRAINT command_pkey PRIMARY KEY (no)
);

CREATE TABLE lease.condition (
  no smallint NOT NULL,
  condition text COLLATE "C" NOT NULL,
  meaning text NOT NULL,
  CONSTRAINT condition_condition_key UNIQUE (condition),
  CONSTRAINT condition_pkey PRIMARY KEY (no)
);

CREATE TABLE lease.consumed (
  topic text COLLATE "C" NOT NULL,
  partition integer NOT NULL,
  next_offset bigint NOT NULL,
  last_offset bigint NOT NULL,
  last_timestamp bigint NOT NULL,
  last_checksum bigint NOT NULL,
  CONSTRAINT offset_only_grows PRIMARY KEY (topic, partition, next_offset)
);

-- What each coordinator reports of itself: failed readiness checks, delays and failed polls.
CREATE TABLE lease.coordinator_fault (
  instance text COLLATE "C" NOT NULL,
  problem text COLLATE "C" NOT NULL,
  subject text COLLATE "C" NOT NULL,
  detail text NOT NULL,
  since timestamp with time zone NOT NULL,
  until timestamp with time zone NOT NULL,
  CONSTRAINT coordinator_fault_pkey PRIMARY KEY (instance, problem, subject)
);

CREATE TABLE lease.dedup (
  slot smallint NOT NULL,
  key uuid NOT NULL,
  digest bytea NOT NULL,
  outcome text COLLATE "C" NOT NULL,
  fence bigint,
  claim_id uuid,
  basis text,
  earlier_commits boolean
) PARTITION BY LIST (slot);

-- The worker that has last started to delete the files of each kind, and what a check has found in it.
CREATE TABLE lease.deleter (
  kind text COLLATE "C" NOT NULL,
  cause text,
  started_at timestamp with time zone NOT NULL,
  CONSTRAINT deleter_pkey PRIMARY KEY (kind)
);

CREATE TABLE lease.demand (
  kind text COLLATE "C" NOT NULL,
  worker text COLLATE "C" NOT NULL,
  credit_total bigint NOT NULL,
  granted_total bigint NOT NULL DEFAULT 0,
  refresh bigint NOT NULL,
  ttl_ms bigint NOT NULL,
  open_until timestamp with time zone NOT NULL,
  asked_at timestamp with time zone NOT NULL,
  ticket bigint NOT NULL,
  source text NOT NULL,
  message_id text NOT NULL,
  traceparent text,
  is_over boolean NOT NULL DEFAULT false,
  CONSTRAINT demand_pkey PRIMARY KEY (kind, worker)
);
CREATE INDEX demand_open ON lease.demand USING btree (kind, ticket) WHERE credit_total > granted_total AND NOT is_over;

-- Edits asked for by lease.ask_edit that no coordinator has taken yet.
CREATE TABLE lease.edit_inbox (
  no bigint NOT NULL GENERATED ALWAYS AS IDENTITY,
  command text COLLATE "C" NOT NULL,
  subject text COLLATE "C" NOT NULL,
  editor text COLLATE "C" NOT NULL,
  message_id text NOT NULL,
  payload json,
  names text,
  park_ms bigint,
  CONSTRAINT edit_inbox_command_check CHECK (command = ANY (ARRAY['edit'::text, 'cancel'::text])),
  CONSTRAINT edit_inbox_pkey PRIMARY KEY (no)
);

-- The large numbers of finished and cancelled leases, as they were last counted.
CREATE TABLE lease.ended_total (
  kind text COLLATE "C" NOT NULL,
  state text COLLATE "C" NOT NULL,
  count bigint NOT NULL,
  items bigint NOT NULL,
  counted_at timestamp with time zone NOT NULL,
  CONSTRAINT ended_total_pkey PRIMARY KEY (kind, state)
);

-- Requests made with lease.enqueue that no coordinator has decided yet.
CREATE TABLE lease.enqueued (
  no bigint NOT NULL GENERATED ALWAYS AS IDENTITY,
  kind text COLLATE "C" NOT NULL,
  lease text COLLATE "C" NOT NULL,
  payload text,
  ready_at timestamp with time zone,
  again boolean,
  login text NOT NULL DEFAULT SESSION_USER,
  CONSTRAINT enqueued_pkey PRIMARY KEY (no)
);

-- The last fence that had been drawn at a time.
CREATE TABLE lease.fence_sample (
  fence bigint NOT NULL,
  at timestamp with time zone NOT NULL,
  CONSTRAINT fence_sample_pkey PRIMARY KEY (fence)
);

-- The tables that were fenced, with their names then, to report a lost trigger.
CREATE TABLE lease.fenced_table (
  relation regclass NOT NULL,
  table_name text NOT NULL,
  column_name name COLLATE "C" NOT NULL,
  CONSTRAINT fenced_table_pkey PRIMARY KEY (relation)
);

-- The jobs that come after another, with or without a calendar. They may have sent money.
CREATE TABLE lease.follower (
  kind text COLLATE "C" NOT NULL,
  job text COLLATE "C" NOT NULL,
  after text COLLATE "C" NOT NULL,
  CONSTRAINT follower_pkey PRIMARY KEY (job, kind)
);

-- Fences that an application's database remembers, and that this installation has not issued.
CREATE TABLE lease.foreign_fence (
  subject text COLLATE "C" NOT NULL,
  fence bigint NOT NULL,
  first_at timestamp with time zone NOT NULL,
  seen_at timestamp with time zone NOT NULL,
  CONSTRAINT foreign_fence_pkey PRIMARY KEY (subject)
);

-- Who may edit guarded rows under a live lease. The run is told of each edit when it finishes.
CREATE TABLE lease.guard_exception (
  no bigint NOT NULL GENERATED ALWAYS AS IDENTITY,
  type text COLLATE "C" NOT NULL,
  ids text[] COLLATE "C",
  login text COLLATE "C" NOT NULL,
  why text NOT NULL,
  valid_until timestamp with time zone NOT NULL,
  granted_by text COLLATE "C" NOT NULL,
  granted_at timestamp with time zone NOT NULL DEFAULT clock_timestamp(),
  ended_by text COLLATE "C",
  ended_at timestamp with time zone,
  is_noted boolean NOT NULL DEFAULT false,
  is_end_noted boolean NOT NULL DEFAULT false,
  CONSTRAINT guard_exception_pkey PRIMARY KEY (no)
);
CREATE INDEX guard_exception_of_login ON lease.guard_exception USING btree (login, valid_until);
CREATE INDEX guard_exception_to_note ON lease.guard_exception USING btree (no) WHERE NOT is_noted OR ended_at IS NOT NULL AND NOT is_end_noted;

-- Related tables that runs do not read, left out of lease.guard_findings.
CREATE TABLE lease.guard_ignored (
  type text COLLATE "C" NOT NULL,
  relation regclass NOT NULL,
  link text NOT NULL DEFAULT ''::text,   -- the role and foreign key of one link to the table; empty: the whole table
  is_assumed boolean NOT NULL DEFAULT false,   -- nobody dismissed it: the queries given to lease.add_guard did not read it
  CONSTRAINT guard_ignored_pkey PRIMARY KEY (type, relation, link),
  CONSTRAINT guard_ignored_type_fkey FOREIGN KEY (type) REFERENCES lease.guarded(type) ON DELETE CASCADE
);

-- The tables of a guard with side rows, as a tree of links.
CREATE TABLE lease.guard_member (
  type text COLLATE "C" NOT NULL,
  no integer NOT NULL,
  parent_no integer,
  role text NOT NULL,
  relation regclass NOT NULL,
  foreign_key name COLLATE "C",
  is_shared boolean NOT NULL,
  columns text[],
  parts regclass[],   -- the table and its partitions when the guard was last found intact
  schema_name name COLLATE "C",
  table_name name COLLATE "C",
  own_columns text[],   -- equal to parent_columns in the rows that are linked
  parent_columns text[],
  bound jsonb,   -- for each declared column, the name and number in the generated code
  bound_oid oid,   -- the table that those numbers belong to; a restore changes both
  CONSTRAINT guard_member_pkey PRIMARY KEY (type, no),
  CONSTRAINT guard_member_role_check CHECK (role = ANY (ARRAY['resource'::text, 'child'::text, 'reference'::text])),
  CONSTRAINT guard_member_type_fkey FOREIGN KEY (type) REFERENCES lease.guarded(type) ON DELETE CASCADE,
  CONSTRAINT guard_member_type_parent_no_fkey FOREIGN KEY (type, parent_no) REFERENCES lease.guard_member(type, no) ON DELETE CASCADE
);

-- Tables with such a name that are not guarded are reported in lease.guard_findings.
CREATE TABLE lease.guard_pattern (
  pattern text NOT NULL,
  why text NOT NULL,
  CONSTRAINT guard_pattern_pkey PRIMARY KEY (pattern)
);

-- The side row of a whole table, in copies, to spread the row locks.
CREATE TABLE lease.guard_stripe (
  type text COLLATE "C" NOT NULL,
  no integer NOT NULL,   -- from 0; the row -1 is for edits that look their resource up
  fence bigint,
  wanted_until timestamp with time zone,
  CONSTRAINT guard_stripe_pkey PRIMARY KEY (type, no),
  CONSTRAINT guard_stripe_type_fkey FOREIGN KEY (type) REFERENCES lease.guarded(type) ON DELETE CASCADE,
  CONSTRAINT new_fence_conflicts_with_key_share UNIQUE (fence, no, type)
);

-- Tables whose rows are resources: <type>/<id>.
CREATE TABLE lease.guarded (
  type text COLLATE "C" NOT NULL,
  relation regclass NOT NULL,
  schema_name name COLLATE "C" NOT NULL,
  table_name name COLLATE "C" NOT NULL,
  key_columns text[] NOT NULL,
  key_types text[] NOT NULL,
  columns text[] NOT NULL,
  label text NOT NULL,
  registered_at timestamp with time zone NOT NULL DEFAULT clock_timestamp(),
  registered_by text NOT NULL DEFAULT SESSION_USER,
  takes_edits boolean NOT NULL DEFAULT false,
  has_side_rows boolean NOT NULL DEFAULT false,   -- fences are in lease.side_row; otherwise in its column lease_fence
  version_column text,
  facts lease.guard_fact[],   -- what the catalog said about its tables when the guard was last found intact
  CONSTRAINT guarded_pkey PRIMARY KEY (type),
  CONSTRAINT guarded_type_check CHECK (type ~ '^[a-z][a-z0-9_-]{0,31}$'::text),
  CONSTRAINT key_has_columns_with_types CHECK (cardinality(key_columns) > 0 AND cardinality(key_columns) = cardinality(key_types)),
  CONSTRAINT something_is_guarded CHECK (cardinality(columns) > 0),
  CONSTRAINT table_is_guarded_once UNIQUE (relation)
);

-- When a coordinator last reached Kafka and this database. Empty until one has.
CREATE TABLE lease.heartbeat (
  singleton boolean NOT NULL DEFAULT true,
  at timestamp with time zone NOT NULL,
  CONSTRAINT heartbeat_pkey PRIMARY KEY (singleton),
  CONSTRAINT heartbeat_singleton_check CHECK (singleton)
);

-- The server whose fences these are. Another one (failover, restore) must jump before it grants.
CREATE TABLE lease.identity (
  singleton boolean NOT NULL DEFAULT true,
  system_identifier bigint NOT NULL,
  timeline integer NOT NULL,
  jumped_at timestamp with time zone,
  installed_at timestamp with time zone NOT NULL DEFAULT now(),
  forgot_at timestamp with time zone,   -- until when decisions may have been made that neither this database nor the topics have
  CONSTRAINT identity_pkey PRIMARY KEY (singleton),
  CONSTRAINT identity_singleton_check CHECK (singleton)
);

-- Where the next call of lease.import_claims continues.
CREATE TABLE lease.import_progress (
  source text NOT NULL,
  kind text COLLATE "C" NOT NULL,
  last_id text NOT NULL,
  unnameable bigint NOT NULL,
  CONSTRAINT import_progress_pkey PRIMARY KEY (source, kind)
);

-- The serial of the last request with one that began the item. Purged with the item.
CREATE TABLE lease.item_serial (
  kind text COLLATE "C" NOT NULL,
  lease text COLLATE "C" NOT NULL,
  serial bigint NOT NULL,
  earlier_serial bigint,   -- of the last request before it that was granted
  earlier_granted_at timestamp with time zone,
  CONSTRAINT item_serial_pkey PRIMARY KEY (lease, kind)
);

-- Jobs of which some period must finish regularly. A row outlasts the periods.
CREATE TABLE lease.job (
  kind text COLLATE "C" NOT NULL,
  job text COLLATE "C" NOT NULL,
  expect_every_ms bigint NOT NULL,
  expected_since timestamp with time zone NOT NULL,
  succeeded_at timestamp with time zone,
  CONSTRAINT job_pkey PRIMARY KEY (job, kind)
);

-- Every decision, in order: outbox and history in one. Appended, never updated; old partitions are dropped whole.
CREATE TABLE lease.journal (
  number bigint NOT NULL,
  at timestamp with time zone NOT NULL,
  event text COLLATE "C" NOT NULL,
  kind text COLLATE "C",
  subject text COLLATE "C",
  command text COLLATE "C",
  source text,
  message_id text,
  traceparent text,
  origin_topic text,
  origin_partition integer,
  origin_offset bigint,
  holder text,
  claim_id uuid,
  fence bigint,
  since timestamp with time zone,
  lease_until timestamp with time zone,
  min_fence bigint,
  state text,
  attempt integer,
  step text,
  amount bigint,
  refresh bigint,
  reason text,
  field text,
  blocker jsonb,
  original jsonb,
  payload text,
  changes_lease boolean NOT NULL,
  is_grant boolean NOT NULL,
  raw_key bytea,
  raw_value bytea,
  raw_headers bytea,
  previous_number bigint,
  basis jsonb,   -- the guard's fields of a result: basis, edits, changes, unguarded, detail
  detail text,   -- of a malformed command: the rule that it broke
  generation integer,
  envelope_ahead smallint,   -- of a packed row: its source, message_id, traceparent, origin_topic and holder are stored so many rows ahead
  CONSTRAINT journal_pkey PRIMARY KEY (number)
) PARTITION BY RANGE (number);
CREATE INDEX journal_by_subject ON ONLY lease.journal USING btree (subject, number) WHERE subject IS NOT NULL;
CREATE INDEX journal_dead_letter ON ONLY lease.journal USING btree (number) WHERE event = 'dead_letter'::text;

CREATE TABLE lease.journal_partition (
  name text NOT NULL,
  from_number bigint NOT NULL,
  upto_number bigint NOT NULL,
  CONSTRAINT journal_partition_pkey PRIMARY KEY (name),
  CONSTRAINT journal_partition_upto_number_key UNIQUE (upto_number)
);

-- Kinds of work. run: named resources, start to finish. pool: items requested, claimed, retried with backoff, dead when the attempts are spent.
CREATE TABLE lease.kind (
  kind text COLLATE "C" NOT NULL,
  mode text COLLATE "C" NOT NULL,
  ttl_ms bigint NOT NULL,
  ttl_max_ms bigint NOT NULL,
  attempts_max integer NOT NULL DEFAULT 5,
  backoff_base_ms bigint NOT NULL DEFAULT 1000,
  backoff_max_ms bigint NOT NULL DEFAULT 300000,
  keep_final interval NOT NULL DEFAULT '30 days'::interval,
  summary text NOT NULL,
  covers text COLLATE "C",   -- pool: while an item is held it covers the resource <covers>/<lease>; while somebody else covers that, the item is put off by backoff_base_ms.
  finish_after text COLLATE "C",   -- run: before this step is the last one taken, finish is out_of_step. NULL: a run may finish at any step.
  by_operators boolean NOT NULL DEFAULT false,   -- run: what an operator holds, who says why in the payload's reason. When its time is over it has ended: nobody has to go on with it, and it is no case.
  is_paused boolean NOT NULL DEFAULT false,
  bundle_max integer,   -- pool: the most items under one lease. NULL: the kind has no bundles.
  require_guarded boolean NOT NULL DEFAULT false,   -- runs of this kind may cover only rows of guarded tables
  max_held integer,   -- The most items or runs that are held at once. NULL: no cap.
  capped_after bigint,   -- The journal number after which max_held has its value.
  rerun boolean,   -- pool: a request with again is never dropped. false: turned off, but reruns may be pending.
  rate integer,   -- pool: the most items granted in any second.
  budget integer,   -- pool: more first grants of items within budget_ms pause the kind.
  budget_ms bigint NOT NULL DEFAULT 3600000,
  brake_after integer,   -- pool: failures in a row after which only probes are granted. 0: never. NULL: 10 with bundles, else 0.
  outbox_of text,   -- the application whose forwarder must feed it
  generation_floor integer,   -- after an adoption, the lowest generation of a run that is started again
  pause_cause text,   -- restore, while only a recovery has asked for the pause
  rate_per_minute integer,   -- pool with a rate: the most items granted in any minute.
  outbox_left_at timestamp with time zone,   -- When outbox_of was last cleared. No earlier forwarder is missed.
  overdue_after_ms bigint NOT NULL DEFAULT 43200000,   -- A grant that is still renewed after this long is reported. 0: never.
  CONSTRAINT backoff_within_maximum CHECK (backoff_base_ms <= backoff_max_ms AND backoff_max_ms <= 86400000),
  CONSTRAINT brakes_admit_work CHECK (rate > 0 AND budget > 0 AND brake_after >= 0),
  CONSTRAINT budget_has_interval CHECK (budget_ms >= 1000 AND budget_ms <= '2592000000'::bigint),
  CONSTRAINT cap_admits_work CHECK (max_held IS NULL OR max_held > 0 AND mode <> 'edit'::text),
  CONSTRAINT item_is_put_off_for_a_while CHECK (covers IS NULL OR backoff_base_ms > 0),
  CONSTRAINT kind_attempts_max_check CHECK (attempts_max > 0),
  CONSTRAINT kind_backoff_base_ms_check CHECK (backoff_base_ms >= 0),
  CONSTRAINT kind_covers_check CHECK (covers ~ '^[a-z][a-z0-9_-]{0,31}$'::text),
  CONSTRAINT kind_kind_check CHECK (kind ~ '^[a-z][a-z0-9_-]{0,31}$'::text),
  CONSTRAINT kind_mode_check CHECK (mode = ANY (ARRAY['run'::text, 'pool'::text, 'edit'::text])),
  CONSTRAINT kind_pkey PRIMARY KEY (kind),
  CONSTRAINT kind_rate_per_minute_check CHECK (rate_per_minute > 0),
  CONSTRAINT kind_ttl_ms_check CHECK (ttl_ms > 0),
  CONSTRAINT only_items_cover_by_name CHECK (covers IS NULL OR mode = 'pool'::text),
  CONSTRAINT only_items_have_an_outbox CHECK (outbox_of IS NULL OR mode = 'pool'::text),
  CONSTRAINT only_items_have_brakes CHECK (mode = 'pool'::text OR ROW(rate, budget, brake_after) IS NULL),
  CONSTRAINT only_items_rerun CHECK (rerun IS NOT TRUE OR mode = 'pool'::text),
  CONSTRAINT only_runs_are_by_operators CHECK (mode = 'run'::text OR NOT by_operators),
  CONSTRAINT only_runs_finish_after_a_step CHECK (finish_after IS NULL OR mode = 'run'::text),
  CONSTRAINT ttl_within_maximum CHECK (ttl_ms <= ttl_max_ms AND ttl_max_ms <= 86400000)
);

-- The columns of lease.kind that a set-up file has declared, and the values that those have replaced.
CREATE TABLE lease.kind_setup (
  kind text COLLATE "C" NOT NULL,
  application text COLLATE "C" NOT NULL,
  database text COLLATE "C" NOT NULL,
  declared jsonb NOT NULL,
  replaced jsonb NOT NULL,
  added_at timestamp with time zone NOT NULL DEFAULT statement_timestamp(),
  CONSTRAINT kind_setup_kind_fkey FOREIGN KEY (kind) REFERENCES lease.kind(kind) ON UPDATE CASCADE ON DELETE CASCADE,
  CONSTRAINT kind_setup_pkey PRIMARY KEY (kind, application)
);

-- Input and output partitions without a leader at the last heartbeat.
CREATE TABLE lease.leaderless_partition (
  topic text COLLATE "C" NOT NULL,
  partition integer NOT NULL,
  kind text COLLATE "C",
  since timestamp with time zone NOT NULL,
  CONSTRAINT leaderless_partition_pkey PRIMARY KEY (topic, partition)
);

-- The right to work on something until an expiry: one row each.
CREATE TABLE lease.lease (
  kind text COLLATE "C" NOT NULL,
  lease text COLLATE "C" NOT NULL,
  state text COLLATE "C" NOT NULL,
  holder text COLLATE "C",
  claim_id uuid,
  fence bigint,
  since timestamp with time zone,
  lease_until timestamp with time zone,
  ttl_ms bigint,
  attempt integer NOT NULL DEFAULT 0,
  step text COLLATE "C",
  covering text COLLATE "C",
  covered bigint DEFAULT 0,   -- of a run: how many resources its last grant covers
  overtaken boolean NOT NULL DEFAULT false,
  ready_at timestamp with time zone,
  check_at timestamp with time zone,
  ended_at timestamp with time zone,
  payload json,
  guarded boolean NOT NULL DEFAULT false,   -- the last grant covers rows of guarded tables
  generation integer,
  items integer,
  require_guarded boolean,
  guarded_types text[],   -- of a run: the guarded resource types that its last grant covers
  unguarded_types text[],   -- of a run: the other resource types that its last grant covers
  freed_at timestamp with time zone,   -- of a free run: since when it has been free
  must_split boolean,   -- of a ready bundle: it expired, and is granted again only in parts
  evidence lease.evidence,
  health lease.health,
  dismissed_at timestamp with time zone,   -- of a dead item or a failed run: when an operator dismissed it
  moved_out integer,   -- of a finished bundle: how many of its items have their own leases now
  CONSTRAINT ended_lease_has_end CHECK (state = ANY ( CASE WHEN ended_at IS NULL THEN '{free,ready,held}'::text[] ELSE '{finished,failed,dead,cancelled}'::text[] END)) NOT VALID,
  CONSTRAINT granted_lease_has_fence CHECK (state <> 'held'::text OR claim_id IS NULL OR fence IS NOT NULL),
  CONSTRAINT held_lease_has_holder CHECK (state <> 'held'::text OR holder IS NOT NULL),
  CONSTRAINT held_lease_with_expiry_is_looked_at CHECK (state <> 'held'::text OR lease_until IS NULL OR check_at IS NOT NULL AND check_at <= lease_until),
  CONSTRAINT lease_is_identified PRIMARY KEY (lease, kind),
  CONSTRAINT ready_lease_has_time CHECK (state <> 'ready'::text OR ready_at IS NOT NULL)
);
CREATE INDEX bundle_ready ON lease.lease USING btree (kind, (must_split IS TRUE), ready_at, lease) WHERE state = 'ready'::text AND items IS NOT NULL;
CREATE INDEX lease_by_holder ON lease.lease USING btree (holder, state) WHERE holder IS NOT NULL;
CREATE INDEX lease_by_state ON lease.lease USING btree (state, kind, lease);
CREATE INDEX lease_case ON lease.lease USING btree (since) WHERE state = 'held'::text AND (claim_id IS NULL OR check_at IS NULL) OR state = 'free'::text AND claim_id IS NOT NULL;
CREATE INDEX lease_dead ON lease.lease USING btree (ended_at) WHERE state = 'dead'::text AND dismissed_at IS NULL;
CREATE INDEX lease_dead_open ON lease.lease USING btree (kind, lease) WHERE state = 'dead'::text AND (dismissed_at IS NULL OR ((health).code = ANY (ARRAY['withheld'::text, 'held'::text, 'waiting'::text])));
CREATE INDEX lease_ended ON lease.lease USING btree (kind, ended_at) WHERE ended_at IS NOT NULL;
CREATE INDEX lease_expired ON lease.lease USING btree (kind, ready_at, lease) WHERE state = 'ready'::text AND claim_id IS NOT NULL;
CREATE INDEX lease_free ON lease.lease USING btree (kind, freed_at) WHERE state = 'free'::text;
CREATE INDEX lease_job ON lease.lease USING btree (kind, ((health).job) COLLATE "C") WHERE ((health).failed_at IS NOT NULL OR (health).expect_every_ms IS NOT NULL OR (health).unfinished_since IS NOT NULL OR (health).job IS NOT NULL) AND ((health).job IS NULL OR state <> 'finished'::text);
CREATE INDEX lease_over_rows ON lease.lease USING btree (fence) WHERE (guarded OR covering IS NOT NULL) AND (state = 'held'::text OR state = 'free'::text AND claim_id IS NOT NULL AND NOT overtaken);
CREATE INDEX lease_ready ON lease.lease USING btree (kind, ready_at, lease) WHERE state = 'ready'::text;
CREATE INDEX lease_to_check ON lease.lease USING btree (check_at) WHERE check_at IS NOT NULL;
CREATE UNIQUE INDEX fence_is_granted_once ON lease.lease USING btree (fence) WHERE fence IS NOT NULL;

-- Dead letters that were sent again, or need no more looking at. Changed by lease.act_on_letter alone.
CREATE TABLE lease.letter_act (
  number bigint NOT NULL,
  turn integer NOT NULL,
  state text COLLATE "C" NOT NULL,
  actor text COLLATE "C" NOT NULL,
  why text NOT NULL,
  login text COLLATE "C" NOT NULL DEFAULT SESSION_USER,
  at timestamp with time zone NOT NULL DEFAULT clock_timestamp(),
  is_noted boolean NOT NULL DEFAULT false,
  CONSTRAINT letter_act_state_check CHECK (state = ANY (ARRAY['replayed'::text, 'dropped'::text])),
  CONSTRAINT letter_act_turn_check CHECK (turn > 0),
  CONSTRAINT one_is_first PRIMARY KEY (number, turn)
);
CREATE INDEX letter_act_to_note ON lease.letter_act USING btree (at) WHERE NOT is_noted;

-- Commands whose decisions were lost, and their journal numbers at the time.
CREATE TABLE lease.lost_command (
  message_key uuid NOT NULL,
  number bigint NOT NULL,
  CONSTRAINT lost_command_pkey PRIMARY KEY (message_key)
);

-- Published decisions that this database lacks. Empty except during a jump.
CREATE TABLE lease.lost_record (
  number bigint NOT NULL,
  kind text COLLATE "C" NOT NULL,
  lease text COLLATE "C" NOT NULL,
  generation integer NOT NULL,
  state text COLLATE "C",
  fence bigint,
  min_fence bigint,
  holder text,
  claim_id uuid,
  since timestamp with time zone,
  attempt integer,
  step text,
  command text,
  message_key uuid,
  is_result boolean NOT NULL,
  digest text,
  committing boolean,
  code text,
  facts jsonb,   -- the members of a result about a transfer, a pause or a period's outcome
  CONSTRAINT lost_record_pkey PRIMARY KEY (number, lease)
);
CREATE INDEX lost_record_by_lease ON lease.lost_record USING btree (lease, kind, number);

-- The last decision on each transfer, period and kind. Forwarders copy them to the applications.
CREATE TABLE lease.operator_decision (
  kind text COLLATE "C" NOT NULL,
  lease text COLLATE "C" NOT NULL,   -- empty for the pause of a kind
  number bigint NOT NULL,   -- rises in the order of the commits
  at timestamp with time zone NOT NULL,
  decision text NOT NULL,
  retried_after bigint,
  CONSTRAINT operator_decision_number_key UNIQUE (number),
  CONSTRAINT operator_decision_pkey PRIMARY KEY (lease, kind)
);

-- Recent periods in which Leasehold could not serve its workers.
CREATE TABLE lease.outage (
  no bigint NOT NULL GENERATED ALWAYS AS IDENTITY,
  cause text NOT NULL,
  kind text COLLATE "C",
  since timestamp with time zone NOT NULL,
  until timestamp with time zone NOT NULL,
  delay interval NOT NULL,
  CONSTRAINT outage_cause_check CHECK (cause = ANY (ARRAY['unpublished'::text, 'no_leader'::text, 'no_coordinator'::text])),
  CONSTRAINT outage_pkey PRIMARY KEY (no)
);
CREATE INDEX outage_by_end ON lease.outage USING btree (until);

-- The outboxes whose forwarders have announced them, and whether they may be forwarded.
CREATE TABLE lease.outbox_source (
  kind text COLLATE "C" NOT NULL,
  place text COLLATE "C" NOT NULL,
  server text COLLATE "C" NOT NULL,
  origin text COLLATE "C" NOT NULL,
  name text NOT NULL,
  mark bigint NOT NULL,
  is_allowed boolean NOT NULL DEFAULT false,
  problem text,
  first_at timestamp with time zone NOT NULL,
  seen_at timestamp with time zone NOT NULL,
  late_ms bigint,
  refused bigint,
  address text,   -- the hosts and ports in its forwarder's settings
  CONSTRAINT outbox_source_kind_fkey FOREIGN KEY (kind) REFERENCES lease.kind(kind) ON UPDATE CASCADE ON DELETE CASCADE,
  CONSTRAINT outbox_source_pkey PRIMARY KEY (kind, place, server),
  CONSTRAINT source_has_known_problem CHECK (problem = ANY (ARRAY['stranger'::text, 'copy'::text, 'clone'::text, 'behind'::text, 'waiting'::text, 'unadopted'::text, 'elsewhere'::text]))
);

-- Every answer a command can get, refusals first, in order of precedence.
CREATE TABLE lease.outcome (
  precedence smallint NOT NULL,
  outcome text COLLATE "C" NOT NULL,
  is_refusal boolean NOT NULL,
  meaning text NOT NULL,
  CONSTRAINT outcome_outcome_key UNIQUE (outcome),
  CONSTRAINT outcome_pkey PRIMARY KEY (precedence)
);

-- The bound of lease.parked_edit; see lease.parked_is_full.
CREATE TABLE lease.parked_count (
  counted bigint NOT NULL,
  upto bigint NOT NULL,
  at timestamp with time zone NOT NULL
);

-- Edits that wait for the end of a lease.
CREATE TABLE lease.parked_edit (
  no bigint NOT NULL GENERATED ALWAYS AS IDENTITY,
  type text COLLATE "C" NOT NULL,
  id text COLLATE "C" NOT NULL,
  editor text COLLATE "C" NOT NULL,
  old jsonb NOT NULL,
  new jsonb NOT NULL,
  source text NOT NULL,
  message_id text NOT NULL,
  traceparent text,
  asked_at timestamp with time zone NOT NULL,
  expires_at timestamp with time zone NOT NULL,
  blocked_by bigint,
  retry_at timestamp with time zone,
  tries integer NOT NULL DEFAULT 0,
  kind text COLLATE "C" NOT NULL,
  relation regclass,
  CONSTRAINT parked_edit_pkey PRIMARY KEY (no)
);
CREATE INDEX parked_edit_blocked ON lease.parked_edit USING btree (blocked_by, type, id, no) WHERE blocked_by IS NOT NULL;
CREATE INDEX parked_edit_by_message ON lease.parked_edit USING btree (message_id);
CREATE INDEX parked_edit_expires ON lease.parked_edit USING btree (expires_at);
CREATE INDEX parked_edit_of_row ON lease.parked_edit USING btree (type, id, no);
CREATE INDEX parked_edit_retry ON lease.parked_edit USING btree (retry_at) WHERE retry_at IS NOT NULL;

CREATE TABLE lease.partition (
  topic text COLLATE "C" NOT NULL,
  partition integer NOT NULL,
  epoch bigint NOT NULL,
  owner text NOT NULL,
  taken_at timestamp with time zone NOT NULL,
  taken_offset bigint,
  idle_takes integer NOT NULL DEFAULT 0,
  partitions integer NOT NULL,
  after_number bigint NOT NULL DEFAULT 0,
  has_open_start boolean NOT NULL DEFAULT false,   -- a release up to 0.5.0 read it and stored no offset, so it begins where its log begins
  CONSTRAINT partition_pkey PRIMARY KEY (topic, partition)
);

-- The newest request with again for an item that has not ended yet.
CREATE TABLE lease.pending_rerun (
  kind text COLLATE "C" NOT NULL,
  lease text COLLATE "C" NOT NULL,
  payload text,
  ready_at timestamp with time zone NOT NULL,
  CONSTRAINT pending_rerun_pkey PRIMARY KEY (lease, kind)
);

-- The changes and doubts that operators have dismissed. The rows outlast a redo.
CREATE TABLE lease.period_answer (
  kind text COLLATE "C" NOT NULL,
  lease text COLLATE "C" NOT NULL,
  cause_digest text COLLATE "C" NOT NULL,
  actor text NOT NULL,
  is_correction boolean NOT NULL,   -- whether the dismissal says that a later period makes up the difference
  CONSTRAINT period_answer_pkey PRIMARY KEY (lease, kind, cause_digest)
);

-- The latest attempts at each period, and operators' actions on it.
CREATE TABLE lease.period_attempt (
  kind text COLLATE "C" NOT NULL,
  lease text COLLATE "C" NOT NULL,
  number bigint NOT NULL,
  attempt integer,
  holder text,
  fence bigint,
  began_at timestamp with time zone NOT NULL,
  ended_at timestamp with time zone,
  outcome text,
  started_over text,
  actor text,
  reason text,
  progress text,
  result jsonb,
  CONSTRAINT period_attempt_lease_kind_fkey FOREIGN KEY (lease, kind) REFERENCES lease.period_history(lease, kind) ON DELETE CASCADE,
  CONSTRAINT period_attempt_pkey PRIMARY KEY (lease, kind, number)
);
CREATE INDEX period_attempt_by_prefix ON lease.period_attempt USING btree ("left"(result #>> '{transfers,kind}'::text[], 40) COLLATE "C", "left"(result #>> '{transfers,prefix}'::text[], 400) COLLATE "C") WHERE result ? 'transfers'::text;
CREATE INDEX period_attempt_released ON lease.period_attempt USING btree (lease) WHERE result ? 'transfers'::text;

-- The periods of jobs, for operators. It outlasts their leases and the journal.
CREATE TABLE lease.period_history (
  kind text COLLATE "C" NOT NULL,
  lease text COLLATE "C" NOT NULL,
  job text COLLATE "C" NOT NULL,
  state text NOT NULL,
  code text,
  changed_at timestamp with time zone NOT NULL,
  attempts integer NOT NULL DEFAULT 0,
  start_overs integer NOT NULL DEFAULT 0,
  began_at timestamp with time zone,
  worked interval,
  result jsonb,
  is_retired boolean NOT NULL DEFAULT false,
  doubts_dismissed_by text,   -- the operator who has dismissed the doubts of its present result
  place text,   -- the database of its last attempt
  CONSTRAINT period_history_pkey PRIMARY KEY (lease, kind)
);
CREATE INDEX period_doubted ON lease.period_history USING btree (changed_at) WHERE result ?& '{seal,doubts}'::text[] AND doubts_dismissed_by IS NULL;
CREATE INDEX period_history_by_job ON lease.period_history USING btree (job, kind, changed_at);
CREATE INDEX period_history_by_name ON lease.period_history USING btree (job, lease);
CREATE INDEX period_in_use ON lease.period_history USING btree (job, kind) WHERE NOT is_retired;
CREATE INDEX period_released ON lease.period_history USING btree (changed_at) WHERE result ? 'transfers'::text;

-- What is wrong with a period outside any attempt, until it is granted, ends or is dismissed.
CREATE TABLE lease.period_report (
  kind text COLLATE "C" NOT NULL,
  lease text COLLATE "C" NOT NULL,
  job text COLLATE "C" NOT NULL,
  code text NOT NULL,
  since timestamp with time zone NOT NULL,
  cause text,
  other_causes text[] NOT NULL DEFAULT '{}'::text[],
  late_at timestamp with time zone,
  reported_at timestamp with time zone,   -- when its latest cause arrived
  CONSTRAINT period_report_pkey PRIMARY KEY (lease, kind),
  CONSTRAINT report_has_known_code CHECK (code = ANY (ARRAY['waiting'::text, 'foreign'::text, 'blocked'::text, 'changed'::text, 'left'::text, 'unprotected'::text, 'unprepared'::text]))
);

-- The leases that ended before this time stay for good, as long as the kind has these calendars.
CREATE TABLE lease.purge_start (
  kind text COLLATE "C" NOT NULL,
  at timestamp with time zone NOT NULL,
  calendars text[] NOT NULL,
  noted_on date NOT NULL,
  CONSTRAINT purge_start_pkey PRIMARY KEY (kind)
);

-- The highest generation among the purged leases of each kind.
CREATE TABLE lease.purged_generation (
  kind text COLLATE "C" NOT NULL,
  generation integer NOT NULL,
  ended_at timestamp with time zone,   -- the latest end among those leases
  CONSTRAINT purged_generation_pkey PRIMARY KEY (kind)
);

-- Keys to delete from lease.state once the fence floor has passed them.
CREATE TABLE lease.purged_name (
  kind text COLLATE "C" NOT NULL,
  lease text COLLATE "C" NOT NULL,
  fence bigint NOT NULL,
  is_finished boolean,   -- the holder of this fence finished the lease, so gates still admit it
  CONSTRAINT purged_name_pkey PRIMARY KEY (lease, kind)
);
CREATE INDEX purged_name_by_fence ON lease.purged_name USING btree (fence);

-- The transfers that operators have just stopped while they were on hold.
CREATE TABLE lease.recent_stop (
  kind text COLLATE "C" NOT NULL,
  lease text COLLATE "C" NOT NULL,
  at timestamp with time zone NOT NULL,
  CONSTRAINT recent_stop_pkey PRIMARY KEY (kind, lease)
);

-- What the output topics said about a lease whose decisions were lost.
CREATE TABLE lease.recovered (
  kind text COLLATE "C" NOT NULL,
  lease text COLLATE "C" NOT NULL,
  generation integer,
  ended_number bigint,
  open_generation integer,
  lacks_payload boolean NOT NULL,
  requested_by uuid,
  evidence_generation integer,
  evidence lease.evidence,   -- of the lost attempts of evidence_generation
  CONSTRAINT recovered_pkey PRIMARY KEY (lease, kind)
);

-- The last refusal of each scheduled run that has not been granted since.
CREATE TABLE lease.refused_start (
  kind text COLLATE "C" NOT NULL,
  lease text COLLATE "C" NOT NULL,
  job text COLLATE "C",
  since timestamp with time zone NOT NULL,
  refused_at timestamp with time zone NOT NULL,
  cause text NOT NULL,
  blocked_by text,
  CONSTRAINT refused_start_pkey PRIMARY KEY (lease, kind)
);

CREATE TABLE lease.relay (
  epoch bigint NOT NULL,
  owner text NOT NULL,
  taken_at timestamp with time zone NOT NULL,
  CONSTRAINT relay_pkey PRIMARY KEY (epoch)
);

CREATE TABLE lease.relay_progress (
  no bigint NOT NULL GENERATED ALWAYS AS IDENTITY,
  epoch bigint NOT NULL,
  published bigint NOT NULL,
  topics text[] NOT NULL,
  partitions integer[] NOT NULL,
  offsets bigint[] NOT NULL,
  at timestamp with time zone NOT NULL,
  CONSTRAINT relay_progress_epoch_fkey FOREIGN KEY (epoch) REFERENCES lease.relay(epoch),
  CONSTRAINT relay_progress_pkey PRIMARY KEY (no)
);

-- Resources that have gained rows with rows below them since their last start; *: any.
CREATE TABLE lease.relinked (
  type text COLLATE "C" NOT NULL,
  id text COLLATE "C" NOT NULL
);
CREATE INDEX relinked_by_id ON lease.relinked USING btree (id, type);

-- What is contended for, where its data lives elsewhere. Taken or not: look the fence up. A stamp of no live lease is dead.
CREATE TABLE lease.resource (
  resource text COLLATE "C" NOT NULL,
  fence bigint,
  CONSTRAINT resource_pkey PRIMARY KEY (resource)
);

CREATE TABLE lease.retention (
  singleton boolean NOT NULL DEFAULT true,
  fence_floor bigint NOT NULL DEFAULT 0,
  live_fences bigint[] NOT NULL DEFAULT '{}'::bigint[],
  number bigint NOT NULL DEFAULT 0,
  swept_to text COLLATE "C" NOT NULL DEFAULT ''::text,
  CONSTRAINT retention_pkey PRIMARY KEY (singleton),
  CONSTRAINT retention_singleton_check CHECK (singleton)
);

-- Before these times the queue indexes hold only dead rows. The newest row counts.
CREATE TABLE lease.scan_start (
  scan text COLLATE "C" NOT NULL,
  no bigint NOT NULL GENERATED ALWAYS AS IDENTITY,
  at timestamp with time zone NOT NULL,
  CONSTRAINT scan_start_pkey PRIMARY KEY (scan, no)
);

CREATE TABLE lease.setting (
  singleton boolean NOT NULL DEFAULT true,
  schema_version integer NOT NULL,
  dedup_slot smallint NOT NULL DEFAULT 0,
  dedup_switched_at timestamp with time zone NOT NULL DEFAULT now(),
  dedup_window interval NOT NULL DEFAULT '7 days'::interval,
  journal_rows bigint NOT NULL DEFAULT 10000000,
  journal_keep interval NOT NULL DEFAULT '30 days'::interval,
  demand_keep interval NOT NULL DEFAULT '30 days'::interval,
  clock_back_max interval NOT NULL DEFAULT '00:00:05'::interval,
  fence_keep interval NOT NULL DEFAULT '30 days'::interval,
  expire_state boolean NOT NULL DEFAULT true,
  oldest_program integer NOT NULL DEFAULT 24,   -- The lowest schema version whose coordinators can work here.
  stall_after interval NOT NULL DEFAULT '00:01:00'::interval,   -- an input partition without an owner or progress for so long is a problem
  CONSTRAINT setting_dedup_slot_check CHECK (dedup_slot >= 0 AND dedup_slot <= 2),
  CONSTRAINT setting_pkey PRIMARY KEY (singleton),
  CONSTRAINT setting_singleton_check CHECK (singleton)
);

-- The logins and tables that a set-up file has named, so that leasectl apply notices when one is removed.
CREATE TABLE lease.setup (
  application text COLLATE "C" NOT NULL,
  database text COLLATE "C" NOT NULL,
  entries jsonb NOT NULL,
  CONSTRAINT setup_pkey PRIMARY KEY (application, database)
);

-- One row for each row of a guarded table. Starts update it, and edits lock it.
CREATE TABLE lease.side_row (
  fence bigint,
  id text COLLATE "C" NOT NULL,
  type text COLLATE "C" NOT NULL,
  CONSTRAINT side_row_pkey PRIMARY KEY (id, type)
);

-- The totals of lease.brake before each grant, for as long as a rate or a budget looks back.
CREATE TABLE lease.spending (
  kind text COLLATE "C" NOT NULL,
  at timestamp with time zone NOT NULL,
  granted bigint NOT NULL,
  begun bigint NOT NULL,
  CONSTRAINT spending_kind_fkey FOREIGN KEY (kind) REFERENCES lease.brake(kind) ON UPDATE CASCADE ON DELETE CASCADE,
  CONSTRAINT spending_pkey PRIMARY KEY (kind, at, granted)
);

-- What lease.stamping_token mixes in. For lease_owner alone.
CREATE TABLE lease.stamping_secret (
  is_only boolean NOT NULL DEFAULT true,
  secret uuid NOT NULL DEFAULT gen_random_uuid(),
  CONSTRAINT stamping_secret_is_only_check CHECK (is_only),
  CONSTRAINT stamping_secret_pkey PRIMARY KEY (is_only)
);

-- Each time that the relay wrote all leases to lease.state, and how far it came.
CREATE TABLE lease.state_rebuild (
  rebuild bigint NOT NULL,   -- the epoch of the relay that began it
  begun_at timestamp with time zone NOT NULL,
  is_loss boolean NOT NULL,
  after_number bigint NOT NULL,
  offsets bigint[],   -- of its first record in each partition; NULL until they are acknowledged
  phase integer NOT NULL DEFAULT 0,
  after_kind text COLLATE "C" NOT NULL DEFAULT ''::text,
  after_lease text COLLATE "C" NOT NULL DEFAULT ''::text,
  restated bigint NOT NULL DEFAULT 0,
  last_number bigint,   -- its end follows this journal row; NULL while leases are left
  completed_at timestamp with time zone,
  CONSTRAINT state_rebuild_pkey PRIMARY KEY (rebuild)
);

-- Allowed steps of a kind: step may be taken when after is the last one taken (NULL: none yet).
CREATE TABLE lease.step (
  kind text COLLATE "C" NOT NULL,
  step text COLLATE "C" NOT NULL,
  after text COLLATE "C",
  CONSTRAINT step_kind_fkey FOREIGN KEY (kind) REFERENCES lease.kind(kind),
  CONSTRAINT step_step_check CHECK (step ~ '^[a-z][a-z0-9_-]{0,63}$'::text)
);
CREATE UNIQUE INDEX step_allowed_once ON lease.step USING btree (kind, step, COALESCE(after, ''::text));

-- A copy of each transfer's record, and its operators' decisions. They outlast its items, and a restore of the application's database.
CREATE TABLE lease.transfer_payment (
  kind text COLLATE "C" NOT NULL,
  lease text COLLATE "C" NOT NULL,
  payment integer NOT NULL,
  is_paid_elsewhere boolean NOT NULL,
  is_disputed boolean NOT NULL DEFAULT false,
  state text,   -- of its record; new before the first grant, and NULL in a row of schema 39
  amount text,   -- what was sent or last tried; NULL if that is unknown
  currency text,
  key_number integer,
  sendable_since timestamp with time zone,   -- the earliest time at which the bank may have got the present payment
  difference text,   -- what was due less what was paid, as schema 42 or an older one last listed it
  booked text,   -- the difference that an operator dismissed as booked under schema 42 or an older one, or the word unknown
  is_stopped boolean NOT NULL DEFAULT false,   -- an operator has cancelled or dismissed it, and has not taken that back
  is_reopened boolean NOT NULL DEFAULT false,   -- an operator has reopened its item, and no Sender has ended it since
  retried_after bigint,   -- the last fence before an operator asked for a payment
  resolved_at timestamp with time zone,   -- when an operator last gave a verdict
  upheld_payments integer[],   -- those whose notice of a return an operator has found to be wrong
  reported_fence bigint,   -- a record with a lower fence is older than this copy
  unanswered_fence bigint,   -- that of the last grant, until its Sender has answered
  CONSTRAINT transfer_payment_pkey PRIMARY KEY (lease, kind)
);

-- What a command does to a lease in a condition. fits: fence, claim id, holder and token are those of the last grant. An expired lease is turned over before it is looked at. Outcomes that hang on more than this row (held or busy resources, counts, steps, attempts, overtaken) may replace the one given here; next_condition is the usual one.
CREATE TABLE lease.transition (
  mode text COLLATE "C" NOT NULL,
  condition text COLLATE "C" NOT NULL,
  command text COLLATE "C" NOT NULL,
  fits boolean NOT NULL,
  outcome text COLLATE "C" NOT NULL,
  next_condition text COLLATE "C" NOT NULL,
  CONSTRAINT transition_command_fkey FOREIGN KEY (command) REFERENCES lease.command(command),
  CONSTRAINT transition_condition_fkey FOREIGN KEY (condition) REFERENCES lease.condition(condition),
  CONSTRAINT transition_mode_check CHECK (mode = ANY (ARRAY['run'::text, 'pool'::text])),
  CONSTRAINT transition_next_condition_fkey FOREIGN KEY (next_condition) REFERENCES lease.condition(condition),
  CONSTRAINT transition_outcome_fkey FOREIGN KEY (outcome) REFERENCES lease.outcome(outcome),
  CONSTRAINT transition_pkey PRIMARY KEY (mode, condition, command, fits)
);

-- Starts in line, in the order of their tickets.
CREATE TABLE lease.waiter (
  kind text COLLATE "C" NOT NULL,
  lease text COLLATE "C" NOT NULL,
  holder text COLLATE "C" NOT NULL,
  ticket bigint NOT NULL,
  resources text[] COLLATE "C" NOT NULL,
  more boolean NOT NULL,
  tables text[] COLLATE "C" NOT NULL,
  ttl_ms bigint,
  payload text,
  refresh bigint NOT NULL,
  open_until timestamp with time zone NOT NULL,
  asked_at timestamp with time zone NOT NULL,
  source text NOT NULL,
  message_id text NOT NULL,
  traceparent text,
  blocked_by bigint,
  behind bigint,
  retry_at timestamp with time zone,
  tries integer NOT NULL DEFAULT 0,
  since timestamp with time zone NOT NULL DEFAULT clock_timestamp(),   -- when it took its place in line
  again boolean,
  min_hold_ms bigint,
  require_guarded boolean,
  recurring boolean,
  afresh boolean,
  pinned text[],
  expect_every_ms bigint,
  waits_for_room boolean NOT NULL DEFAULT false,   -- its last try met the max_held of its kind
  job text,
  scheduled boolean,
  CONSTRAINT one_place_each UNIQUE (ticket),
  CONSTRAINT one_place_for_a_holder PRIMARY KEY (kind, lease, holder)
);
CREATE INDEX waiter_for_room ON lease.waiter USING btree (kind, ticket) WHERE waits_for_room;

-- What each of them waits for, by name: a start passes only those with whom it shares nothing.
CREATE TABLE lease.waiting_for (
  resource text COLLATE "C" NOT NULL,
  ticket bigint NOT NULL,
  CONSTRAINT waiting_for_pkey PRIMARY KEY (resource, ticket),
  CONSTRAINT waiting_for_ticket_fkey FOREIGN KEY (ticket) REFERENCES lease.waiter(ticket) ON DELETE CASCADE
);
CREATE INDEX waiting_for_by_ticket ON lease.waiting_for USING btree (ticket);

-- Input partitions that had no owner, or unread commands, at the last look.
CREATE TABLE lease.waiting_input (
  topic text COLLATE "C" NOT NULL,
  partition integer NOT NULL,
  problem text NOT NULL,
  next_offset bigint,
  since timestamp with time zone NOT NULL,
  seen_at timestamp with time zone NOT NULL,
  CONSTRAINT waiting_input_pkey PRIMARY KEY (topic, partition),
  CONSTRAINT waiting_input_problem_check CHECK (problem = ANY (ARRAY['no_owner'::text, 'no_progress'::text]))
);

CREATE TYPE lease.batch AS (
  at timestamp with time zone,
  dedup_slot smallint,
  has_queue boolean,
  kinds lease.kind[],
  kind_names text[],
  commands text[],
  claimed_kinds text[],
  heads integer[],
  stampers integer,
  guards text[],
  targets lease.targets,
  stamps bigint[],
  dead_stamps bigint[],
  dead_below bigint,
  has_bulk boolean,
  bundling text[],
  has_recovered boolean,
  capped_pools text[],
  capped_runs text[],
  has_reruns boolean,
  braking text[],
  has_budgets boolean,
  has_runs boolean,
  may_have_reports boolean
);

CREATE TYPE lease.decision AS (
  lease lease.lease,
  result lease.result
);

CREATE TYPE lease.evidence AS (
  pinned text[],
  digests text[],
  has_commits boolean,
  earlier_digests text[],
  earlier_commits boolean,
  has_blind_work boolean
);

CREATE TYPE lease.guard_fact AS (
  no integer,
  kind text COLLATE "C",
  subject text COLLATE "C",
  value text COLLATE "C"
);

CREATE TYPE lease.health AS (
  succeeded_at timestamp with time zone,
  failures integer,
  failed_at timestamp with time zone,
  expect_every_ms bigint,
  expected_since timestamp with time zone,
  job text,
  has_pin boolean,
  progress text,
  code text,
  commit_fence bigint,
  commit_generation integer,
  unfinished_since timestamp with time zone,
  is_reopened boolean,
  is_replaced boolean,
  accepted_by text
);

CREATE TYPE lease.input AS (
  kind text,
  command text,
  subject text,
  refusal text,
  repeat text,
  is_internal boolean,
  items integer,
  is_item boolean,
  holder text,
  fence bigint,
  claim_id uuid,
  token_fits boolean,
  ttl_ms bigint,
  payload text,
  digest bytea,
  source text,
  message_id text,
  traceparent text,
  origin_topic text,
  origin_partition integer,
  origin_offset bigint,
  resources text[],
  tables text[],
  more boolean,
  ticket bigint,
  wait_ms bigint,
  refresh bigint,
  count bigint,
  credit_total bigint,
  delay_ms bigint,
  retry boolean,
  why text,
  step text,
  verdict text,
  edit_id text,
  park_ms bigint,
  edit_no bigint,
  letter_no bigint,
  reason text,
  field text,
  detail text,
  cut_from_bytes bigint,
  raw_key bytea,
  raw_value bytea,
  raw_headers bytea,
  original jsonb,
  original_ord integer,
  again boolean,
  min_hold_ms bigint,
  bundles boolean,
  names text[],
  payloads text[],
  bundled integer,
  bundle_state text,
  require_guarded boolean,
  recurring boolean,
  afresh boolean,
  rolled_back boolean,
  generation integer,
  replay text,
  pinned text[],
  read_digest text,
  committing boolean,
  basis text,
  expect_every_ms bigint,
  job text,
  scheduled boolean,
  progress text,
  code text,
  start_over boolean,
  verbatim boolean,
  serials bigint[],
  serial bigint,
  known text[],
  transfer text,
  seen text
);

CREATE TYPE lease.named_link AS (
  role text,
  relation regclass,
  columns text[],
  parent regclass,
  parent_columns text[]
);

CREATE TYPE lease.named_rows AS (
  type text,
  ids text[]
);

CREATE TYPE lease.pool_grant AS (
  item lease.lease,
  refresh bigint,
  source text,
  message_id text,
  traceparent text,
  envelope_ahead integer
);

CREATE TYPE lease.result AS (
  outcome text,
  changes_lease boolean,
  holder text,
  claim_id uuid,
  fence bigint,
  state text,
  payload text,
  since timestamp with time zone,
  lease_until timestamp with time zone,
  min_fence bigint,
  attempt integer,
  step text,
  is_grant boolean,
  count bigint,
  refresh bigint,
  reason text,
  field text,
  blocker jsonb,
  basis jsonb,
  wakes_queue boolean,
  overtakes integer[],
  generation integer,
  detail text
);

CREATE TYPE lease.table_read AS (
  relation regclass,
  columns text[]
);

CREATE TYPE lease.taking AS (
  refusal text,
  reason text,
  resource text,
  blocker jsonb,
  blocked_by bigint,
  behind bigint,
  fence bigint,
  dead bigint[],
  overtakes integer[],
  owned bigint,
  taken bigint,
  is_guarded boolean,
  is_short boolean,
  guarded_types text[],
  unguarded_types text[],
  whole_tables text[],
  detail text
);

CREATE TYPE lease.targets AS (
  plain text[],
  rows lease.named_rows[]
);
