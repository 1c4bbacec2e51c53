-- $1 kind, $2 a JSON array of keys. For each transfer among them: the run, the payee, the amount, the record's state, the
-- currency, the payment, the name and the payload. Needs lease_operator.
SELECT substring(lease FROM '^[^/]*/[^/]*/[^/]*'), substring(lease FROM '^[^/]*/[^/]*/[^/]*/(.*)$'), amount, state, coalesce(currency, ''),
       payment, lease, json_strip_nulls(json_build_object('amount', amount, 'seal', seal, 'currency', currency))
  FROM lease.transfer_amounts($1::text, $2::text::json) WHERE lease ~ '^[^/]+/[^/]+/[^/]+/.' ORDER BY lease
