-- $1 a kind. Returns the databases whose outboxes may feed it if there are several, and otherwise ''.
SELECT CASE WHEN count(DISTINCT s.place) > 1 THEN 'each of the databases ' || string_agg(DISTINCT s.name, ', ') ELSE '' END
  FROM lease.outbox_sources s WHERE s.kind = $1::text AND s.is_allowed AND s.place <> 'unnamed'
