-- $1 run, $2 payee, $3 the seal of the release's copy, which lacks that payee.
INSERT INTO leasehold_due (run, payee, seal, amount) VALUES ($1, $2, $3, '0')
