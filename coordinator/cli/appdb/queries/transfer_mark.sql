-- $1 a JSON array of [run, payee, state, amount, key_number, sends, detail, currency, verdict]. It writes each record.
-- A transfer that stays begun keeps its sends, or a repeated command would let it leave without an operator.
-- One that waits for a batch file keeps its account, which the export compares.
INSERT INTO leasehold_transfer (run, payee, state, amount, key_number, sends, detail, fence, failures, currency, verdict)
SELECT e ->> 0, e ->> 1, e ->> 2, e ->> 3, (e ->> 4)::int, (e ->> 5)::int, NULLIF(e ->> 6, ''), 0, 0,
       NULLIF(e ->> 7, ''), NULLIF(e ->> 8, '')
  FROM json_array_elements($1::text::json) AS e
ON CONFLICT (run, payee) DO UPDATE SET state = EXCLUDED.state, amount = EXCLUDED.amount, key_number = EXCLUDED.key_number,
       sends = GREATEST(EXCLUDED.sends, CASE WHEN leasehold_transfer.state = 'begun' AND EXCLUDED.state = 'begun'
                                              AND leasehold_transfer.key_number = EXCLUDED.key_number THEN leasehold_transfer.sends ELSE 0 END),
       detail = EXCLUDED.detail, verdict = EXCLUDED.verdict, keyed_at = NULL, seal = NULL, sent_at = NULL,
       account = CASE WHEN leasehold_transfer.receipt = '~file' THEN leasehold_transfer.account END
