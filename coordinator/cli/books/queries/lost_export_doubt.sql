-- The time and the seal of a lost export are unknown.
UPDATE leasehold_transfer SET verdict = 'restored', sent_at = NULL, seal = NULL WHERE receipt = '~file'
