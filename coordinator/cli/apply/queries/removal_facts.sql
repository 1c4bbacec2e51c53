-- Of the kinds $1, separated by commas: a transfer that is still to be paid, and how many an operator has stopped. Then another
-- application than $2 in the database $3.
SELECT coalesce(min(t.kind || '/' || t.lease) FILTER (WHERE t.state <> 'dropped'), ''), count(*) FILTER (WHERE t.state = 'dropped'),
       (SELECT coalesce(min(s.application), '') FROM lease.setups s WHERE s.database = $3::text AND s.application <> $2::text)
  FROM lease.transfers t
 WHERE t.kind = ANY (string_to_array($1::text, ',')) AND t.item_state IN ('ready', 'held', 'dead', 'cancelled') AND t.is_owed
