-- $1 kind, $2 a JSON array of keys. The run, the payee, the amount and the record's state of each transfer among them.
-- Needs lease_operator.
SELECT substring(lease FROM '^[^/]*/[^/]*/[^/]*'), substring(lease FROM '^[^/]*/[^/]*/[^/]*/(.*)$'), amount,
       CASE WHEN is_paid_elsewhere THEN 'confirmed' ELSE 'begun' END
  FROM lease.transfer_amounts($1::text, $2::text::json) WHERE lease ~ '^[^/]+/[^/]+/[^/]+/.' ORDER BY lease
