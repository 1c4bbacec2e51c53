-- Payees who wait for money come before those who owe some.
SELECT kind || '/' || lease AS subject, since,
       CASE WHEN is_negative THEN 'its amount is negative, so nothing was sent, and the payee owes you that amount'
            ELSE format('it was refused, and nothing was paid; for the reason, run leasectl transfer ls %s', item) END AS cause,
       'leasectl show ' || item AS command,
       CASE WHEN is_negative THEN lease.choice('before you deduct the amount from a later period, collect it, or write it off', resolve)
            ELSE lease.choice('once the cause is corrected, to send it under a new key', format('leasectl retry %s --actor NAME --reason TEXT', item))
                 || lease.choice('before you pay the payee by other means, or add the amount to a later period', resolve) END AS choices,
       CASE WHEN is_negative THEN 'amount_negative' ELSE 'transfer_refused' END AS code
  FROM lease.dead_transfers AS t, lease.shell_word(kind || '/' || lease) AS item,
       format('leasectl transfer resolve %s --paid-elsewhere --actor NAME --reason TEXT', item) AS resolve
 WHERE t.code = 'refused' ORDER BY is_negative, since
