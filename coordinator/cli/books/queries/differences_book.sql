-- As differences_list.sql. $5 reason, $6 author, $7 the time. The key counts the payee's bookings, so two operators cannot both book.
INSERT INTO leasehold_entry (job, payee, entry_key, type, amount, origin, period, reason, author, booked_at)
SELECT $2, payee,
       CONCAT('~difference/', $3, '/', (SELECT COUNT(*) FROM leasehold_entry e WHERE e.job = $2 AND e.origin = $3 AND e.payee = listed.payee)),
       'difference', TRIM(TRAILING '.' FROM TRIM(TRAILING '0' FROM CONCAT(CAST(difference AS decimal(48, 18)), ''))), $3, '', $5, $6, $7
