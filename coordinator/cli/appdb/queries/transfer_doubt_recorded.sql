-- $1 the most sends under one key, $2 the detail, $3 a time in seconds. Each unpaid transfer may have been sent since then.
UPDATE leasehold_transfer SET state = 'begun', sends = $1, detail = $2, keyed_at = COALESCE(keyed_at, $3)
 WHERE state NOT IN ('sent', 'confirmed', 'disputed')
