-- $1 run, $2 payee. From now on, a Sender reads its notices.
UPDATE leasehold_transfer SET noticed = 1 WHERE run = $1 AND payee = $2
