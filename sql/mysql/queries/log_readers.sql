-- How many replicas and change-capture tools read the binary log now. MySQL shows them only to a login with PROCESS.
SELECT (SELECT COUNT(*) FROM information_schema.processlist WHERE command LIKE 'Binlog Dump%')
       /*M! + (SELECT variable_value FROM information_schema.global_status WHERE variable_name = 'SLAVES_CONNECTED') */
