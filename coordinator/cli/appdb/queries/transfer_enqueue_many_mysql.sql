-- As transfer_enqueue_many.sql. It does what leasehold_enqueue does, which would cost a call for each row.
INSERT INTO leasehold_outbox (kind, name, payload, due_at)
SELECT $1, e.its_name, e.its_payload, UTC_TIMESTAMP(6)
  FROM JSON_TABLE($2, '$[*]' COLUMNS (its_name varchar(1200) CHARSET utf8mb4 PATH '$[0]', its_payload varchar(500) CHARSET utf8mb4 PATH '$[1]')) AS e
ON DUPLICATE KEY UPDATE next_payload = IF(is_sent, VALUES(payload), NULL), due_at = IF(is_sent, due_at, VALUES(due_at)),
                        payload = IF(is_sent, payload, VALUES(payload)), next_due_at = IF(is_sent, VALUES(due_at), NULL)
