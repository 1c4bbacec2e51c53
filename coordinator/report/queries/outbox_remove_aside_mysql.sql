-- As outbox_remove_aside.sql. leasehold_withdraw would also remove a row that is due.
DELETE FROM leasehold_outbox WHERE kind = $1 AND name = $2 AND is_sent = 0 AND due_at > '5000-01-01'
