-- $1 a JSON array of [run, payee, amount, state, currency]. A transfer that the bank certainly lacks keeps its record.
INSERT INTO leasehold_transfer AS t (run, payee, state, amount, fence, key_number, sends, failures, detail /*new , currency, verdict */)
SELECT e ->> 0, e ->> 1, e ->> 3, e ->> 2, 0, 0, 0, 0, 'a restore has lost its record'
       /*new , NULLIF(e ->> 4, ''), CASE e ->> 3 WHEN 'confirmed' THEN 'paid_elsewhere' END */
  FROM json_array_elements($1::text::json) AS e
ON CONFLICT (run, payee) DO UPDATE SET state = EXCLUDED.state, amount = EXCLUDED.amount, detail = EXCLUDED.detail
       /*new , verdict = EXCLUDED.verdict, keyed_at = NULL */
 WHERE t.state NOT IN ('sent', 'confirmed') AND EXCLUDED.state IN ('begun', 'confirmed')
