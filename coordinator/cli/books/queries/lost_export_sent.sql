-- As lost_export_not_sent.sql, with $4 the amount and $5 the receipt, which may be NULL. The transfers count as exported.
UPDATE leasehold_transfer
   SET verdict = 'file', resolved_by = LEFT($3, 1000), amount = COALESCE($4, amount), receipt = COALESCE($5, 'restored')
 WHERE run = $1 AND ($2 IS NULL OR payee = $2) AND verdict = 'restored'
   AND ($4 IS NOT NULL OR CAST(amount AS decimal(48, 18)) = COALESCE((
         SELECT CAST(d.amount AS decimal(48, 18)) FROM leasehold_due d
          WHERE d.run = $1 AND d.seal = (SELECT MIN(released.seal) FROM leasehold_due released WHERE released.run = $1)
            AND d.payee = leasehold_transfer.payee AND d.amount NOT LIKE '-%'), 0))
