-- It comes before appdb/differences.sql, as its outer query. The second column is 1 if the payee's corrections for the period go the
-- same way as the difference. A reversal cancels a correction that a redo has included.
SELECT payee,
       CASE SIGN(difference) WHEN (SELECT SIGN(SUM(CAST(e.amount AS decimal(48, 18)))) FROM leasehold_entry e
                                    WHERE e.job = $2 AND e.origin = $3 AND e.payee = listed.payee
                                      AND e.type IN ('correction', 'final', 'reversal')) THEN 1 ELSE 0 END
