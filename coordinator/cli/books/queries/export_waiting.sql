-- $1 run, $2 the kind of its transfers. How many of them a worker has yet to deal with. The row of a stopped one is never due.
-- One that waits for a file counts if it may have a return to book, because it would be paid again after that.
SELECT NULLIF(COUNT(*), 0) FROM lease_outbox.item i
 WHERE i.kind = $2 AND starts_with(i.name, $1 || '/') AND i.due_at < '5000-01-01'
   AND COALESCE((SELECT t.state IN ('begun', 'confirmed') OR t.noticed = 1 AND COALESCE(t.receipt, '') = '~file' FROM leasehold_transfer t
                  WHERE t.run = $1 AND t.payee = substr(i.name, length($1) + 2) COLLATE "default"), TRUE)
