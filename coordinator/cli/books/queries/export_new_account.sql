-- $1 run, $2 a transfer's payee, $3 that payee without a currency, $4 the operator and the reason.
UPDATE leasehold_transfer SET account = (SELECT {mark} FROM ({accounts}) declared WHERE payee = $3), resolved_by = LEFT($4, 1000)
 WHERE run = $1 AND payee = $2 AND receipt = '~file'
