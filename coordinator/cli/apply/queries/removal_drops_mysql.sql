-- The statements that drop Leasehold's triggers in this database, and its procedures, which $1 names.
SELECT CONCAT('DROP TRIGGER IF EXISTS `', CONVERT(trigger_name USING utf8mb4), '`') AS statement FROM information_schema.triggers
     WHERE trigger_schema = DATABASE() AND trigger_name REGEXP '^lease_guard_[a-z0-9_-]+$' AND INSTR(action_statement, 'lease_guard')
    UNION SELECT CONCAT('DROP PROCEDURE IF EXISTS ', CONVERT(routine_name USING utf8mb4)) FROM information_schema.routines
     WHERE routine_schema = DATABASE() AND FIND_IN_SET(CONVERT(routine_name USING utf8mb4) COLLATE utf8mb4_bin, $1)
