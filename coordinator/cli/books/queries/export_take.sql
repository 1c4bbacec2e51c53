-- $1 run, $2 its released seal, $3 the file's name, $4 the time. One statement takes the transfers, so that no two files have the same.
UPDATE leasehold_transfer SET receipt = $3, verdict = 'file', sent_at = $4, seal = $2
 WHERE run = $1 AND state = 'sent' AND receipt = '~file'
   AND COALESCE(verdict, '') <> 'restored'
