SELECT kind || '/' || lease AS subject, since,
       CASE WHEN disputed_payment IS NULL AND is_stopped THEN 'an operator has stopped it, but the bank may have made it before; no verdict sends it'
            WHEN disputed_payment IS NULL THEN 'the bank may or may not have made it, so it is not sent again by itself'
            ELSE format('a notice says that the bank has returned it, but has another id than the payment; '
                        'for both ids, run leasectl transfer ls %s', item) END AS cause,
       'leasectl show ' || item AS command,
       CASE WHEN disputed_payment IS NULL
            THEN lease.choice('if the bank shows that it has made the transfer; add its id there as --receipt', format(resolve, item, '--sent'))
                 || lease.choice('if no paused worker can still send it, and it is not on a statement that covers its last attempt; '
                                 'a wrong verdict pays twice', format(resolve, item, '--not-sent'))
            ELSE lease.choice('if the bank shows that the money has come back; a wrong verdict pays twice',
                              format(resolve, item, '--returned --payment ' || disputed_payment))
                 || lease.choice('if the bank shows that the payee still has the money', format(resolve, item, '--sent')) END AS choices
  FROM lease.dead_transfers,
       LATERAL (SELECT lease.shell_word(kind || '/' || lease),
                       'leasectl transfer resolve %s %s --actor NAME --reason TEXT') AS words (item, resolve)
 WHERE code = 'undecided' ORDER BY since
