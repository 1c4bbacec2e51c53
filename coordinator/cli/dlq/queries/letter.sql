-- $1 number: the dead letter byte for byte, and whether that is all
SELECT key, value, headers, (SELECT cut_from_bytes IS NULL FROM lease.dead_letters WHERE number = $1::text::bigint) AS is_whole
  FROM lease.read_letter($1::text::bigint)
