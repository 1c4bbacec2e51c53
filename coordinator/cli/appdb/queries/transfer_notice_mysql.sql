-- As transfer_notice.sql.
INSERT INTO leasehold_return (run, payee, payment, receipt, reason, noticed_by, sequel)
VALUES ($1, $2, $3, LEFT($4, 200), LEFT($5, 1000), LEFT($6, 1000), $7)
ON DUPLICATE KEY UPDATE noticed_by = VALUES(noticed_by), sequel = VALUES(sequel)
