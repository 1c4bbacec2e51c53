-- The guard for MySQL and MariaDB: its tables and public views. sql/mysql/README.md explains the locks.
-- `leasectl guard add` loads the files of this folder. Each statement may be repeated.

CREATE DATABASE IF NOT EXISTS lease_guard CHARACTER SET utf8mb4 COLLATE utf8mb4_bin //

CREATE TABLE IF NOT EXISTS lease_guard.version (version int PRIMARY KEY) ENGINE = InnoDB //

-- The script replaces the procedures that have changed since version @lease_guard_from, and no others.
DROP PROCEDURE IF EXISTS lease_guard.refuse_downgrade //
DROP PROCEDURE IF EXISTS lease_guard.check_version //
CREATE PROCEDURE lease_guard.check_version(p_version int) SQL SECURITY INVOKER
BEGIN
  DECLARE v_installed int DEFAULT (SELECT MAX(version) FROM version);

  IF v_installed > p_version THEN
    SIGNAL SQLSTATE 'LE102' SET MESSAGE_TEXT = 'a newer version of lease_guard is installed';
  ELSEIF v_installed < @lease_guard_from THEN
    SIGNAL SQLSTATE 'LE102'
       SET MESSAGE_TEXT = 'an older lease_guard is installed, which this script does not upgrade: print it from this server';
  END IF;
END //
CALL lease_guard.check_version(3) //

-- ---- what is guarded ----

-- Every column `type` holds a guard's key: the type, @, and a hash of its database's name. In a guard that release 0.3.0
-- added, it is the type alone.

-- A pin locks this row while it looks for rivals. `definition` is a checksum, and NULL while the triggers are changed.
CREATE TABLE IF NOT EXISTS lease_guard.guard (
  type       varchar(64) PRIMARY KEY,
  definition char(8),
  id_sql     text COMMENT 'the id of the row t0'
) ENGINE = InnoDB //

-- Where a guard belongs. Unlike its nodes, this stays while the guard is replaced.
CREATE TABLE IF NOT EXISTS lease_guard.home (
  type         varchar(64) PRIMARY KEY,
  table_schema varchar(64) NOT NULL,
  table_name   varchar(64) NOT NULL,
  definer      varchar(400) COMMENT 'of its triggers; NULL in a guard of 0.3.0',
  annex        varchar(9) NOT NULL DEFAULT '' COMMENT 'see annexes.sql'
) ENGINE = InnoDB //

-- The guarded table (no 0), and a node for each path to a related table. In the SQL fragments, t<no> is a node's row
-- and j.id is a requested id.
CREATE TABLE IF NOT EXISTS lease_guard.node (
  type         varchar(64),
  no           int,
  parent       int,
  role         varchar(9) NOT NULL COMMENT 'root, child, reference, or cascade: a table whose edits can cascade to the parent',
  table_schema varchar(64) NOT NULL,
  table_name   varchar(64) NOT NULL,
  foreign_key  varchar(64) NOT NULL COMMENT 'empty for the root and for named links',
  protects     text NOT NULL,
  triggers     varchar(64) NOT NULL COMMENT 'their name without the event',
  is_owned     boolean NOT NULL COMMENT 'a pin of the whole table covers all its rows',
  column_names text NOT NULL COMMENT 'JSON: its own key, the keys of further nodes, and the guarded columns',
  column_kinds text NOT NULL COMMENT 'JSON: how each of those keys is compared',
  key_size     int NOT NULL COMMENT 'the number of columns in its own key',
  key_sql      text COMMENT 'its key, from the parent or from j.id; NULL if an earlier node has the same',
  on_sql       text NOT NULL COMMENT 'joins it to the parent, or to j',
  joins_sql    mediumtext COMMENT 'all joins from t0 to it',
  PRIMARY KEY (type, no)
) ENGINE = InnoDB //

-- More about a node. Those of release 0.3.0 lack it: they have three triggers, and all columns of a related table.
CREATE TABLE IF NOT EXISTS lease_guard.node_rule (
  type          varchar(64),
  no            int,
  trigger_count int NOT NULL COMMENT 'on its table',
  digested      text COMMENT 'JSON: the columns of the digest; NULL: all',
  cascades      text NOT NULL COMMENT 'JSON: the cascading foreign keys of its table that change no covered row unseen',
  PRIMARY KEY (type, no)
) ENGINE = InnoDB //

INSERT IGNORE INTO lease_guard.home (type, table_schema, table_name)
SELECT type, table_schema, table_name FROM lease_guard.node WHERE no = 0 AND type NOT LIKE '%@%' //

-- Where edits and pins meet. A key belongs to slot CRC32(key) % 4096 of its type; slot 4096 is for the edits whose key
-- a damaged trigger cannot compute. `fences` lists the pins that may have a key there, as '41,42,'.
CREATE TABLE IF NOT EXISTS lease_guard.slot (
  type   varbinary(64),
  no     smallint,
  fences blob NOT NULL,
  PRIMARY KEY (type, no)
) ENGINE = InnoDB //

-- ---- pins ----

-- The highest purged fence of the pins without a home. open_pin locks this row.
CREATE TABLE IF NOT EXISTS lease_guard.fence_floor (singleton boolean PRIMARY KEY, fence bigint NOT NULL)
ENGINE = InnoDB //
INSERT IGNORE INTO lease_guard.fence_floor VALUES (true, 0) //

-- `server` makes a pin worthless after a failover. `ending` stops further results while an open one locks the verdict.
CREATE TABLE IF NOT EXISTS lease_guard.pin (
  fence    bigint PRIMARY KEY,
  claim_id char(36) NOT NULL,
  run      varbinary(1300) NOT NULL,
  holder   text NOT NULL,
  server   varchar(64) NOT NULL,
  ending   varchar(10) COMMENT 'revoked or ended',
  KEY (run)
) ENGINE = InnoDB ROW_FORMAT = DYNAMIC //

-- Databases can serve separate coordinators, whose fences and run names have nothing to do with each other. A pin's home
-- is the database that its holder connects to. Without one, it competes with all of the server's pins.
-- If a pin of another home has the fence, a multiple of 2^53 is added to it, in this and all other tables.
CREATE TABLE IF NOT EXISTS lease_guard.pin_home (
  fence   bigint PRIMARY KEY,
  home    varchar(64),
  annexes text NOT NULL COMMENT 'those with a copy of the pin, each followed by a comma'
) ENGINE = InnoDB //

CREATE TABLE IF NOT EXISTS lease_guard.home_floor (home varchar(64) PRIMARY KEY, fence bigint NOT NULL)
ENGINE = InnoDB //

-- Whatever ends a pin updates this row, and verify share-locks it. Every state but intact is final.
CREATE TABLE IF NOT EXISTS lease_guard.verdict (
  fence    bigint PRIMARY KEY,
  state    varchar(10) NOT NULL COMMENT 'intact, changed, superseded, revoked, ended or lost',
  detail   text,
  digest   char(64) COMMENT 'of the covered values; NULL until the pin is sealed',
  ended_at datetime(6),
  KEY (ended_at)
) ENGINE = InnoDB //

-- The rest of the verdict: a detail in any of a pin's rows makes it `changed`. verify share-locks them all. An edit
-- after the expiry updates the row of its connection, so editors wait for results but rarely for each other.
-- The first of the 64 rows is unused, and keeps gap locks away from other pins.
CREATE TABLE IF NOT EXISTS lease_guard.late_edit (no bigint PRIMARY KEY COMMENT '64 * fence + 0 to 63', detail text)
ENGINE = InnoDB //

-- The expiry, in UTC. A rejected edit keeps its lock on the first unexpired term until its transaction ends, so a
-- renewal inserts a later term. The terms of the years 1000 and 9999 keep gap locks away from other pins.
-- Locking reads rely on the index's order: with ORDER BY or without FORCE INDEX, MySQL begins at the pin's first row.
-- The other columns are for error messages. They are here because each table that a trigger may read slows every edit.
CREATE TABLE IF NOT EXISTS lease_guard.term (
  fence  bigint,
  until  datetime(6),
  run    varchar(100),
  holder varchar(100),
  latest datetime(6) COMMENT 'in the year 1000: the latest term, unless the row was locked at that renewal',
  PRIMARY KEY (fence, until)
) ENGINE = InnoDB //

CREATE TABLE IF NOT EXISTS lease_guard.pinned_type (
  fence       bigint,
  type        varchar(64),
  is_whole    boolean NOT NULL,
  is_in_slots boolean NOT NULL,
  PRIMARY KEY (fence, type),
  KEY (type, fence),
  KEY (is_in_slots)
) ENGINE = InnoDB //

-- One call of pin_rows.
CREATE TABLE IF NOT EXISTS lease_guard.part (
  fence      bigint,
  hash       binary(32),
  type       varchar(64) NOT NULL,
  ids        longtext COMMENT 'NULL: the whole table',
  begun_at   datetime(6) NOT NULL,
  digest_sql mediumtext COMMENT 'NULL until its rows are frozen, or left to the seal',
  PRIMARY KEY (fence, hash)
) ENGINE = InnoDB //

-- The frozen keys. Each pin also has the lowest and the highest hash, which keep gap locks away from other pins.
CREATE TABLE IF NOT EXISTS lease_guard.pinned_key (
  fence    bigint,
  hash     binary(16),
  resource varchar(1400) COMMENT 'on whose behalf',
  is_root  boolean NOT NULL,
  PRIMARY KEY (fence, hash)
) ENGINE = InnoDB //

-- The slots that a pin has not locked since it stored keys of theirs.
CREATE TABLE IF NOT EXISTS lease_guard.pending_slots (
  fence       bigint,
  type        varchar(64),
  slots       text,
  is_deferred boolean NOT NULL COMMENT 'the seal freezes the rows of all types',
  PRIMARY KEY (fence, type)
) ENGINE = InnoDB //

-- What a seal has recorded for witness.sql.
CREATE TABLE IF NOT EXISTS lease_guard.witness (
  fence         bigint PRIMARY KEY,
  since         bigint NOT NULL COMMENT 'in Unix time',
  tables_hash   char(64) COMMENT 'NULL: only the digest can tell',
  triggers_hash char(64) NOT NULL,
  rows_sql      mediumtext NOT NULL
) ENGINE = InnoDB //

-- ---- views ----

-- A guard that 0.3.0 began to add and did not complete has no home.
CREATE OR REPLACE VIEW lease_guard.guards AS
SELECT g.type AS guard_key, SUBSTRING_INDEX(g.type, '@', 1) AS type, h.table_schema, h.table_name,
       CONCAT(SUBSTRING_INDEX(g.type, '@', 1), '@', h.table_schema) AS name
  FROM lease_guard.guard g LEFT JOIN lease_guard.home h ON h.type = g.type //

-- The types of the session's database, each with the name that pin_rows takes. A procedure cannot see that database.
-- Another database's type is listed too, unless the session would read its own table of that name.
CREATE OR REPLACE SQL SECURITY INVOKER VIEW lease_guard.types AS
SELECT g.type, true AS needs_pin, COALESCE(MAX(IF(HEX(g.table_schema) = HEX(DATABASE()), g.name, NULL)), g.type) AS guard
  FROM lease_guard.guards g
  LEFT JOIN (SELECT DISTINCT HEX(table_name) AS name FROM information_schema.tables WHERE table_schema = DATABASE()) twin
    ON twin.name = HEX(g.table_name)
 GROUP BY g.type HAVING MAX(HEX(g.table_schema) = HEX(DATABASE())) OR COUNT(twin.name) = 0 //

CREATE OR REPLACE VIEW lease_guard.intact_pins AS
SELECT p.fence, CONVERT(p.run USING utf8mb4) COLLATE utf8mb4_bin AS run, p.holder,
       (SELECT MAX(t.until) FROM lease_guard.term t WHERE t.fence = p.fence AND t.until < '9999-01-01') AS until
  FROM lease_guard.verdict v JOIN lease_guard.pin p ON p.fence = v.fence
 WHERE v.ended_at IS NULL //

-- A run that pins no rows, for the sake of a fenced table, has one row without a resource.
CREATE OR REPLACE VIEW lease_guard.pinned AS
SELECT k.resource, p.run, p.holder, p.fence % 9007199254740992 AS fence, p.until,
       (SELECT MAX(g.name) FROM lease_guard.pinned_type t JOIN lease_guard.guards g ON g.guard_key = t.type
         WHERE t.fence = p.fence AND g.type = SUBSTRING_INDEX(k.resource, '/', 1)) AS guard
  FROM lease_guard.intact_pins p STRAIGHT_JOIN lease_guard.pinned_key k ON k.fence = p.fence
 WHERE p.until > UTC_TIMESTAMP(6)
   AND (k.is_root OR k.hash = REPEAT(0x00, 16)
        AND EXISTS (SELECT 1 FROM lease_guard.verdict s WHERE s.fence = p.fence AND s.digest IS NOT NULL)
        AND NOT EXISTS (SELECT 1 FROM lease_guard.pinned_type t WHERE t.fence = p.fence)) //
