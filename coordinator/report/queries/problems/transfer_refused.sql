-- Payees who wait for money come before those who owe some.
SELECT kind || '/' || lease AS subject, since,
       CASE WHEN is_negative THEN 'its amount is negative, so nothing was sent, and the payee owes you that amount'
            WHEN has_other_account THEN format('the payee''s account has changed since the approval, so nothing was sent; '
                                               'for the ends of both accounts, run leasectl transfer ls %s', item)
            ELSE format('it was refused, or a redo or a restore has left it to you, and nothing was paid; '
                        'for the reason, run leasectl transfer ls %s', item) END AS cause,
       'leasectl show ' || item AS command,
       CASE WHEN is_negative THEN lease.choice('to deduct it from the payee''s next period; then book the period''s differences',
                                               replace(resolve, ' --actor', ' --amount 0 --actor'))
                                  || lease.choice('before you collect it, write it off, or deduct it with a correction of your own', resolve)
            WHEN has_other_account
            THEN lease.choice('once the payee has confirmed the new account, by a way that does not depend on the changed data',
                              format('leasectl transfer resolve %s --new-account --actor NAME --reason TEXT', item))
                 || lease.choice('once the approved account is back', format('leasectl retry %s --actor NAME --reason TEXT', item))
            ELSE lease.choice('once the cause is corrected, to send it under a new key', format('leasectl retry %s --actor NAME --reason TEXT', item))
                 || lease.choice('before you pay the payee by other means', resolve) END AS choices,
       CASE WHEN is_negative THEN 'amount_negative' WHEN has_other_account THEN 'account_changed' ELSE 'transfer_refused' END AS code
  FROM lease.dead_transfers AS t, lease.shell_word(kind || '/' || lease) AS item,
       format('leasectl transfer resolve %s --paid-elsewhere --actor NAME --reason TEXT', item) AS resolve
 WHERE t.code = 'refused' ORDER BY is_negative, since
