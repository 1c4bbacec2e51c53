-- $1 kind, $2 a transfer's reference.
SELECT state FROM lease.transfers WHERE kind = $1::text AND lease = $2::text
