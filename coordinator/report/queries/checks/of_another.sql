-- $1 an application, $2 the subject of a problem. A row if that is a kind of another application, or an item of one.
SELECT 1 FROM lease.kinds k WHERE k.kind = split_part($2::text, '/', 1) AND k.outbox_of <> $1::text
