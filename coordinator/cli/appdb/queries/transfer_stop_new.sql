-- $1 run, $2 payee, $3 the operator and the reason, $4 the currency or ''. A refused transfer leaves only after a retry.
INSERT INTO leasehold_transfer (run, payee, state, amount, fence, key_number, sends, failures, resolved_by, detail, verdict, currency)
VALUES ($1, $2, 'refused', '0', 0, 0, 0, 0, LEFT($3, 1000), 'an operator has stopped it', 'stopped', NULLIF($4, ''))
