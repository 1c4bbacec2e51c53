-- $1 topic, $2 how many partitions it has, $3 those with another log, $4 where their consumption stood, $5 where it goes on, $6 who, $7 why
SELECT lease.accept_topic($1::text, $2, $3, $4, $5, $6::text, $7::text)
