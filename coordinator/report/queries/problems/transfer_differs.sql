SELECT kind || '/' || lease AS subject, since,
       format('the payee was paid before the period was redone, and is now due another amount or currency; '
              'for both, and for a difference that you have dismissed before, run leasectl transfer ls %s', item) AS cause,
       'leasectl show ' || item AS command,
       lease.choice('once your corrections in later periods add up to the difference of the amounts in its detail',
                    format('leasectl dismiss %s --seen %s --actor NAME --reason TEXT', item, lease.seen_token(kind, lease, NULL))) AS choices
  FROM lease.dead_transfers, lease.shell_word(kind || '/' || lease) AS item
 WHERE code = 'differs' ORDER BY since
