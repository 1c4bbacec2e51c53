SELECT kind || '/' || lease AS subject, since,
       format('the bank has returned the money; for the reason, run leasectl transfer ls %s', item) AS cause,
       'leasectl show ' || item AS command,
       lease.choice('once the bank shows the return and the account is corrected, to send it under a new reference', format('leasectl retry %s --actor NAME --reason TEXT', item))
       || lease.choice('before you pay the payee by other means',
                       format('leasectl transfer resolve %s --paid-elsewhere --actor NAME --reason TEXT', item)) AS choices
  FROM lease.dead_transfers, lease.shell_word(kind || '/' || lease) AS item
 WHERE code = 'returned' ORDER BY since
