-- It comes before appdb/differences.sql, as its outer query.
SELECT payee, due, paid, TRIM(TRAILING '.' FROM TRIM(TRAILING '0' FROM CONCAT(CAST(booked AS decimal(48, 18)), ''))),
       TRIM(TRAILING '.' FROM TRIM(TRAILING '0' FROM CONCAT(CAST(difference AS decimal(48, 18)), '')))
