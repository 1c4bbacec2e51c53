-- $1 a JSON array of [run, payee, amount, state].
INSERT INTO leasehold_transfer AS t (run, payee, state, amount, fence, key_number, sends, failures, detail)
SELECT e ->> 0, e ->> 1, e ->> 3, e ->> 2, 0, 0, 0, 0, 'a restore has lost its record' FROM json_array_elements($1::text::json) AS e
ON CONFLICT (run, payee) DO UPDATE SET state = EXCLUDED.state, amount = EXCLUDED.amount, detail = EXCLUDED.detail
 WHERE t.state NOT IN ('sent', 'confirmed')
