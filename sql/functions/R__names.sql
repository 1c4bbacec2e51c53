SET LOCAL ROLE lease_owner;

-- What texts may be: the same characters and lengths as those that messages are read with (common/event_text.c, schemas/common.json), for what comes in by SQL.
-- A NULL is none of them.

-- A lease, a holder, a message's id.
CREATE OR REPLACE FUNCTION lease.is_name(p_text text) RETURNS boolean
LANGUAGE sql IMMUTABLE AS $$
  SELECT coalesce(octet_length(p_text) BETWEEN 1 AND 1200 AND p_text COLLATE "C" !~ U&'[\0001-\001F\007F-\009F]', false)
$$;

-- <type>/*, which stands for a whole table. An id that only ends in /* is an ordinary one.
CREATE OR REPLACE FUNCTION lease.is_whole_type(p_resource text) RETURNS boolean
LANGUAGE sql IMMUTABLE AS $$
  SELECT p_resource = split_part(p_resource, '/', 1) || '/*'
$$;

-- <type>/<id>
CREATE OR REPLACE FUNCTION lease.is_resource(p_text text) RETURNS boolean
LANGUAGE sql IMMUTABLE AS $$
  SELECT lease.is_name(p_text) AND p_text ~ '^[^/]+/.' AND NOT lease.is_whole_type(p_text)
$$;

-- The text as one word of a shell command that is printed for pasting.
CREATE OR REPLACE FUNCTION lease.shell_word(p_text text) RETURNS text
LANGUAGE sql IMMUTABLE SET search_path = pg_catalog, pg_temp AS $$
  SELECT CASE WHEN p_text COLLATE "C" ~ '^[A-Za-z0-9_][A-Za-z0-9._:@/+=-]*$' THEN p_text
              ELSE $q$'$q$ || replace(p_text, $q$'$q$, $q$'"'"'$q$) || $q$'$q$ END
$$;
GRANT EXECUTE ON FUNCTION lease.shell_word TO lease_coordinator, lease_reader;

-- A line of text for people: somebody's reason.
CREATE OR REPLACE FUNCTION lease.is_line(p_text text) RETURNS boolean
LANGUAGE sql IMMUTABLE AS $$
  SELECT coalesce(length(p_text) <= 500 AND p_text ~ '\S' AND p_text !~ U&'[\0001-\001F\007F-\009F]', false)
$$;

-- The last fence that was drawn; 0 before the first. (Not by a SELECT from the sequence, which may meet a number that is too high by 32 while somebody draws one.)
CREATE OR REPLACE FUNCTION lease.last_fence() RETURNS bigint
LANGUAGE sql AS $$
  SELECT coalesce(pg_catalog.pg_sequence_last_value('lease.fence'::pg_catalog.regclass), 0)
$$;

RESET ROLE;
