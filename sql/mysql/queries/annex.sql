-- The annex of the current database's guards and fenced tables, if it has any. Only within one annex does a late edit wait
-- for a fenced table's open transactions. A guard of 0.3.0 and of the type $1 is about to be replaced, and does not count.
SELECT annex FROM lease_guard.fenced_table WHERE table_schema = DATABASE()
UNION
SELECT annex FROM lease_guard.home WHERE table_schema = DATABASE() AND type <> $1
ORDER BY 1 DESC LIMIT 1
