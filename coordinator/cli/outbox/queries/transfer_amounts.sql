-- $1 kind, $2 a JSON array of keys. For each transfer among them, the columns that transfer_restore.c names. Needs lease_operator.
SELECT lease, state, amount, coalesce(currency, ''), payment, coalesce(key_number::text, ''), is_new::int, is_spent::int,
       is_paid_elsewhere::int, is_listed::int, concat(',', array_to_string(upheld_payments, ','), ','), is_sent::int, is_stopped::int,
       has_open_notice::int
  FROM lease.transfer_amounts($1::text, $2::text::json) WHERE lease ~ '^[^/]+/[^/]+/[^/]+/.' ORDER BY lease
