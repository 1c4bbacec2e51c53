-- The accounts that have a grant of their own to write the jobs' record, as far as the login sees them.
SELECT TRIM(TRAILING '@%' FROM REPLACE(grantee, '''', '')) FROM information_schema.table_privileges
 WHERE table_schema = DATABASE() AND table_name = 'leasehold_job' AND privilege_type = 'UPDATE'
