-- $1 kind. A row if it is paused.
SELECT 1 FROM lease.kinds WHERE kind = $1::text AND is_paused
