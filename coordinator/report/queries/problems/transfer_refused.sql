-- Payees who wait for money come before those who owe some.
SELECT kind || '/' || lease AS subject, since,
       CASE WHEN is_negative THEN 'its amount is negative, so nothing was sent, and the payee owes you that amount'
            WHEN finding = 'account_changed'
            THEN format('the payee''s account has changed since the approval, so nothing was sent; '
                        'for the ends of both accounts, run leasectl transfer ls %s', item)
            WHEN finding = 'currency_moved'
            THEN format('a redo may have moved money into it that was paid in another currency, so nothing was sent; '
                        'for that payment, run leasectl transfer ls %s', item)
            ELSE format('it was refused, or a redo or a restore has left it to you, and nothing was paid; '
                        'for the reason, run leasectl transfer ls %s', item) END AS cause,
       'leasectl show ' || item AS command,
       CASE WHEN is_negative THEN lease.choice('to deduct it from the payee''s next period; then book the period''s differences',
                                               replace(resolve, ' --actor', ' --amount 0 --actor'))
                                  || lease.choice('before you collect it, write it off, or deduct it with a correction of your own', resolve)
            WHEN finding = 'account_changed'
            THEN lease.choice('once the payee has confirmed the new account, by a way that does not depend on the changed data',
                              format('leasectl transfer resolve %s --new-account --actor NAME --reason TEXT', item))
                 || lease.choice('once the approved account is back', format('leasectl retry %s --actor NAME --reason TEXT', item))
            WHEN finding = 'currency_moved'
            THEN lease.choice('if it is not the same money, to pay it with the payee''s next period; then book the period''s differences',
                              replace(resolve, ' --actor', ' --amount 0 --actor'))
                 || lease.choice('if it is the same money; then dismiss the period''s differences too',
                                 format('leasectl dismiss %s --actor NAME --reason TEXT', item))
                 || lease.choice('once that payment is recorded as returned or not sent',
                                 format('leasectl retry %s --actor NAME --reason TEXT', item))
            ELSE lease.choice('once the cause is corrected, to send it under a new key', format('leasectl retry %s --actor NAME --reason TEXT', item))
                 || lease.choice('before you pay the payee by other means', resolve) END AS choices,
       CASE WHEN is_negative THEN 'amount_negative' WHEN finding IN ('account_changed', 'currency_moved') THEN finding ELSE 'transfer_refused' END AS code
  FROM lease.dead_transfers AS t, lease.shell_word(kind || '/' || lease) AS item,
       format('leasectl transfer resolve %s --paid-elsewhere --actor NAME --reason TEXT', item) AS resolve
 WHERE t.code = 'refused' ORDER BY is_negative, since
