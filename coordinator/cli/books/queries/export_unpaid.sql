-- $1 run, $2 its released seal. How many payees with an amount have not reached a file or a bank.
SELECT NULLIF(COUNT(*), 0) FROM leasehold_due d
 WHERE d.run = $1 AND d.seal = $2 AND CAST(d.amount AS decimal(48, 18)) > 0
   AND COALESCE((SELECT t.state FROM leasehold_transfer t WHERE t.run = d.run AND t.payee = d.payee), '') <> 'sent'
