-- $1 kind, $2 a JSON array of names, $3 source, $4 what the ids of the commands start with, $5 limit
SELECT event, count(*)
  FROM lease.timeline
 WHERE subject = ANY (ARRAY(SELECT json_array_elements_text($2::json))) AND kind = $1::text AND command IS NOT NULL
   AND event <> 'duplicate' AND source = $3::text AND starts_with(message_id, $4::text)
 GROUP BY event
 LIMIT $5::bigint
