-- As transfer_mark.sql. MySQL assigns from left to right, so the state comes last.
INSERT INTO leasehold_transfer (run, payee, state, amount, fence, key_number, sends, failures, detail /*new , currency, verdict */)
SELECT e.its_run, e.its_payee, e.its_state, e.its_amount, 0, 0, 0, 0, 'a restore has lost its record'
       /*new , NULLIF(e.its_currency, ''), IF(e.its_state = 'confirmed', 'paid_elsewhere', NULL) */
  FROM JSON_TABLE($1, '$[*]' COLUMNS (its_run varchar(300) CHARSET utf8mb4 PATH '$[0]', its_payee varchar(200) CHARSET utf8mb4 PATH '$[1]',
                                      its_amount varchar(50) CHARSET utf8mb4 PATH '$[2]', its_state varchar(10) CHARSET utf8mb4 PATH '$[3]',
                                      its_currency varchar(12) CHARSET utf8mb4 PATH '$[4]')) AS e
ON DUPLICATE KEY UPDATE amount = IF(state IN ('sent', 'confirmed') OR VALUES(state) NOT IN ('begun', 'confirmed'), amount, VALUES(amount)),
                        detail = IF(state IN ('sent', 'confirmed') OR VALUES(state) NOT IN ('begun', 'confirmed'), detail, VALUES(detail)),
                        /*new verdict = IF(state IN ('sent', 'confirmed') OR VALUES(state) NOT IN ('begun', 'confirmed'), verdict, VALUES(verdict)),
                        keyed_at = NULL, */
                        state = IF(state IN ('sent', 'confirmed') OR VALUES(state) NOT IN ('begun', 'confirmed'), state, VALUES(state))
