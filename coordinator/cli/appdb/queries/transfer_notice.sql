-- $1 run, $2 payee, $3 payment, $4 receipt or '', $5 reason, $6 who has noticed it, $7 the next payment's state.
INSERT INTO leasehold_return (run, payee, payment, receipt, reason, noticed_by, sequel)
VALUES ($1, $2, $3, LEFT($4, 200), LEFT($5, 1000), LEFT($6, 1000), $7)
ON CONFLICT (run, payee, payment, receipt) DO UPDATE SET noticed_by = EXCLUDED.noticed_by, sequel = EXCLUDED.sequel
