SELECT kind || '/' || lease AS subject, since, 'the bank may or may not have made it, so it is not sent again by itself' AS cause,
       'leasectl show ' || item AS command,
       lease.choice('if the bank shows that it has made the transfer; add its id there as --receipt', format(resolve, item, '--sent'))
       || lease.choice('if no paused worker can still send it, and it is not on a statement that covers its last attempt; '
                       'a wrong verdict pays twice', format(resolve, item, '--not-sent')) AS choices
  FROM lease.dead_transfers,
       LATERAL (SELECT lease.shell_word(kind || '/' || lease),
                       'leasectl transfer resolve %s %s --app-database URL --actor NAME --reason TEXT') AS words (item, resolve)
 WHERE code = 'undecided' ORDER BY since
