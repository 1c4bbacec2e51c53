-- $1 run, $2 a file's name. The lines of that file.
SELECT CONCAT(run, '/', payee, CASE WHEN payment > 1 THEN CONCAT('/payment-', payment) ELSE '' END) AS reference,
       CASE WHEN currency IS NULL THEN payee ELSE LEFT(payee, CHAR_LENGTH(payee) - CHAR_LENGTH(currency) - 1) END AS payee,
       amount, currency, account
  FROM leasehold_transfer WHERE run = $1 AND receipt = $2 AND verdict = 'file' AND CAST(amount AS decimal(48, 18)) > 0
