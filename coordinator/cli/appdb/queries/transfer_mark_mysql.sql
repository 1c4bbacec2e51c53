-- As transfer_mark.sql. The sends come first, because a later assignment sees the new values.
INSERT INTO leasehold_transfer (run, payee, state, amount, key_number, sends, detail, fence, failures, currency, verdict)
SELECT e.its_run, e.its_payee, e.its_state, e.its_amount, e.its_key, e.its_sends, NULLIF(e.its_detail, ''), 0, 0,
       NULLIF(e.its_currency, ''), NULLIF(e.its_verdict, '')
  FROM JSON_TABLE($1, '$[*]' COLUMNS (its_run varchar(300) CHARSET utf8mb4 PATH '$[0]', its_payee varchar(200) CHARSET utf8mb4 PATH '$[1]',
                                      its_state varchar(10) CHARSET utf8mb4 PATH '$[2]', its_amount varchar(50) CHARSET utf8mb4 PATH '$[3]',
                                      its_key int PATH '$[4]', its_sends int PATH '$[5]', its_detail varchar(1000) CHARSET utf8mb4 PATH '$[6]',
                                      its_currency varchar(12) CHARSET utf8mb4 PATH '$[7]', its_verdict varchar(14) CHARSET utf8mb4 PATH '$[8]')) AS e
ON DUPLICATE KEY UPDATE sends = GREATEST(VALUES(sends), IF(state = 'begun' AND VALUES(state) = 'begun' AND key_number = VALUES(key_number), sends, 0)),
                        state = VALUES(state), amount = VALUES(amount), key_number = VALUES(key_number),
                        detail = VALUES(detail), verdict = VALUES(verdict), keyed_at = NULL, seal = NULL, sent_at = NULL,
                        account = IF(receipt = '~file', account, NULL)
