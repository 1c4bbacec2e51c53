-- After a refusal the session is read-only, so that a client which goes on after an error drops nothing.
SET @leasehold_sql = IF(@leasehold_refusal = '', 'DO 0', 'SET SESSION TRANSACTION READ ONLY');
PREPARE leasehold_statement FROM @leasehold_sql;
EXECUTE leasehold_statement;
-- A script cannot raise an error of its own, so a refusal appears as the name of an unknown column.
SET @leasehold_sql = IF(@leasehold_refusal = '', 'DO 0', CONCAT('DO `nothing is removed: ', @leasehold_refusal, '`'));
PREPARE leasehold_statement FROM @leasehold_sql;
