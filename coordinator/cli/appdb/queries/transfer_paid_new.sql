-- $1 run, $2 payee, $3 amount, $4 receipt or NULL, $5 the operator and the reason, $6 the released seal or '', $7 the time,
-- $8 the currency or ''.
INSERT INTO leasehold_transfer (run, payee, state, amount, fence, key_number, sends, failures, receipt, resolved_by, detail,
                                verdict, seal, sent_at, currency)
VALUES ($1, $2, 'confirmed', $3, 0, 0, 0, 0, $4, LEFT($5, 1000), 'paid elsewhere', 'paid_elsewhere', NULLIF($6, ''), $7, NULLIF($8, ''))
