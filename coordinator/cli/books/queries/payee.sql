-- $1 a payee without a currency. Its id as the seal's accounts spell it.
SELECT CONCAT(payee, '') FROM ({accounts}) declared WHERE payee = $1 LIMIT 1
