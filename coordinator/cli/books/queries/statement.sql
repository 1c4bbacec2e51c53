-- $1 a sealed job, $2 a period or '', $3 a payee or ''. A period that is being redone has no statement yet.
SELECT SUBSTR(s.run, CHAR_LENGTH($1) + 2), s.payee, s.brought, s.corrections, s.earned, s.paid, s.carried
  FROM leasehold_job j JOIN leasehold_statement s ON s.run = j.run AND ($3 = '' OR s.payee = $3)
 WHERE j.part = '' AND j.state = 'finished' AND LEFT(j.run, CHAR_LENGTH($1) + 1) = CONCAT($1, '/')
   AND ($2 = '' OR j.run = CONCAT($1, '/', $2) AND s.run = CONCAT($1, '/', $2))
 ORDER BY s.run, s.payee
