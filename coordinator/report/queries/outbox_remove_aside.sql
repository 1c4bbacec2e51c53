-- In the application's PostgreSQL: removes a key's row from the outbox, if it is set aside.
SELECT lease_outbox.withdraw(kind, name) FROM lease_outbox.item
 WHERE kind = $1 AND name = $2 AND serial IS NULL AND due_at > '5000-01-01'
