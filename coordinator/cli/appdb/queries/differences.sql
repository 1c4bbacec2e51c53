-- $1 a sealed period's run, $2 its job, $3 its name, $4 its released seal. The clients run this query too.
-- It lists what is due, less what was paid and what is booked. An unpaid transfer will pay what is due, so only a booking makes it differ.
-- That holds for one that waits for a batch file too.
-- The subqueries keep each lookup on an index, also while the server has no statistics for the period.
SELECT payee, due, paid, booked,
       CASE WHEN paid IS NULL THEN 0 ELSE CAST(due AS decimal(48, 18)) - CAST(paid AS decimal(48, 18)) END - booked AS difference
  FROM (SELECT t.payee, CASE WHEN t.state IN ('sent', 'confirmed') AND COALESCE(t.receipt, '') <> '~file' THEN t.amount END AS paid,
               COALESCE((SELECT d.amount FROM leasehold_due d WHERE d.run = t.run AND d.seal = $4 AND d.payee = t.payee), '0') AS due,
               COALESCE((SELECT SUM(CAST(e.amount AS decimal(48, 18))) FROM leasehold_entry e
                          WHERE e.job = $2 AND e.origin = $3 AND e.payee = t.payee AND e.type = 'difference'), 0) AS booked
          FROM leasehold_transfer t WHERE t.run = $1 AND t.state NOT IN ('begun', 'undecided', 'disputed')) compared
