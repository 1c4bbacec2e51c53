-- As account_mark.sql.
CASE WHEN LENGTH(account) > 0
     THEN CONCAT(LEFT(SHA2(CONCAT(CAST(payee AS BINARY), '/', CAST(account AS BINARY)), 256), 16),
                 RIGHT(CAST(account AS CHAR CHARACTER SET utf8mb4), 4) COLLATE utf8mb4_bin) ELSE '' END
