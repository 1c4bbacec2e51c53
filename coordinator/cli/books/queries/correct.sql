-- $1 job, $2 payee, $3 key, $4 type, $5 amount, $6 the period that it makes up for or '', $7 reason, $8 author, $9 the time.
INSERT INTO leasehold_entry (job, payee, entry_key, type, amount, origin, period, reason, author, booked_at)
VALUES ($1, $2, $3, $4, $5, $6, '', $7, $8, $9)
