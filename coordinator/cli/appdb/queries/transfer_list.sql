-- In the application's database. $1 a sealed period, $2 a state, 'unpaid' or '', as for transfers.sql.
-- $3 is one payee, or '' for all. A payee who is due 0 is listed if the bank has paid before a redo, or may have.
SELECT payee, state, amount, receipt, detail
  FROM (SELECT d.payee, d.amount, t.receipt, t.detail,
               CASE WHEN t.state IN ('sent', 'confirmed') THEN 'sent' WHEN t.state = 'disputed' THEN 'undecided'
                    WHEN t.state IN ('refused', 'returned', 'held', 'undecided') THEN t.state ELSE 'waiting' END AS state
          FROM leasehold_due d LEFT JOIN leasehold_transfer t ON t.run = d.run AND t.payee = d.payee
         WHERE d.run = $1 AND ($3 = '' OR d.payee = $3)
           AND (CAST(d.amount AS decimal(48, 18)) <> 0
                OR t.state IN ('sent', 'confirmed', 'begun', 'undecided', 'disputed'))) listed
 WHERE $2 IN ('', state) OR $2 = 'unpaid' AND state <> 'sent'
 ORDER BY state = 'sent', state = 'waiting', payee
