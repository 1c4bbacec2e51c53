-- An expression over the columns of a seal's query for accounts. The clients use it too.
-- The mark is a digest of the payee and the account, followed by the account's last four characters. It is empty if there is no account.
CASE WHEN CAST(account AS varchar) <> ''
     THEN left(encode(sha256(convert_to(concat(payee, '/', account), 'UTF8')), 'hex'), 16) || right(CAST(account AS varchar), 4) ELSE '' END
