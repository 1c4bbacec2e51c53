-- A transfer that the bank did not have at the backup can later have left only with the amount that is due.
-- Its record has the amount that was last tried, which a redo may have outdated.
UPDATE leasehold_transfer t
   SET amount = COALESCE((SELECT d.amount FROM leasehold_due d
                           WHERE d.run = t.run AND d.payee = t.payee AND CAST(d.amount AS decimal(48, 18)) > 0
                             AND d.seal = (SELECT MIN(released.seal) FROM leasehold_due released WHERE released.run = t.run)), t.amount)
 WHERE t.state IN ('unsent', 'held', 'denied', 'refused', 'returned')
