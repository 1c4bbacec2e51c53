-- $1 a sealed job, $2 the period that has taken them, or '' for those that are open, or NULL for all. $3 a payee or ''.
SELECT payee, amount, type, NULLIF(period, ''), NULLIF(origin, ''), entry_key, booked_at, NULLIF(author, ''), NULLIF(reason, '')
  FROM leasehold_entry WHERE job = $1 AND period = COALESCE($2, period) AND ($3 = '' OR payee = $3)
 ORDER BY payee, booked_at, entry_key
