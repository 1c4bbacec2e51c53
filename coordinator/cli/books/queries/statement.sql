-- $1 a sealed job, $2 a period or '', $3 a payee or ''. A period that is being redone has no statement yet.
-- What was paid above or below the amount that is due counts as a correction. The second part has the paid payees whom a redo has left out.
-- Its subqueries are scalar, so that each stays on an index. MariaDB reads the statements of all periods for an EXISTS.
SELECT SUBSTR(run, CHAR_LENGTH($1) + 2), payee, brought,
       CASE WHEN excess <> 0
            THEN TRIM(TRAILING '.' FROM TRIM(TRAILING '0' FROM CONCAT(CAST(CAST(corrections AS decimal(48, 18)) + excess AS decimal(48, 18)), '')))
            ELSE corrections END,
       earned, CASE WHEN excess <> 0 THEN sent ELSE due END, carried
  FROM (SELECT s.run, s.payee, s.brought, s.corrections, s.earned, s.paid AS due, s.carried, t.amount AS sent,
               CAST(t.amount AS decimal(48, 18)) - CAST(s.paid AS decimal(48, 18)) AS excess
          FROM leasehold_job j JOIN leasehold_statement s ON s.run = j.run AND ($3 = '' OR s.payee = $3)
          LEFT JOIN leasehold_transfer t
            ON t.run = s.run AND t.payee = s.payee AND t.state IN ('sent', 'confirmed') AND COALESCE(t.receipt, '') <> '~file'
         WHERE j.part = '' AND j.state = 'finished' AND LEFT(j.run, CHAR_LENGTH($1) + 1) = CONCAT($1, '/')
           AND ($2 = '' OR j.run = CONCAT($1, '/', $2) AND s.run = CONCAT($1, '/', $2))
        UNION ALL
        SELECT t.run, t.payee, '0', '0', '0', '0', '0', t.amount, CAST(t.amount AS decimal(48, 18))
          FROM leasehold_job j JOIN leasehold_transfer t ON t.run = j.run AND ($3 = '' OR t.payee = $3)
         WHERE j.part = '' AND j.state = 'finished' AND LEFT(j.run, CHAR_LENGTH($1) + 1) = CONCAT($1, '/')
           AND ($2 = '' OR j.run = CONCAT($1, '/', $2) AND t.run = CONCAT($1, '/', $2))
           AND t.state IN ('sent', 'confirmed') AND COALESCE(t.receipt, '') <> '~file'
           AND (SELECT s.payee FROM leasehold_statement s WHERE s.run = t.run AND s.payee = t.payee) IS NULL
           AND (SELECT s.payee FROM leasehold_statement s WHERE s.run = j.run LIMIT 1) IS NOT NULL) listed
 ORDER BY run, payee
