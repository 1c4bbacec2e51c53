-- The statements that drop Leasehold's triggers and procedures in this database.
SELECT CONCAT('DROP TRIGGER IF EXISTS `', CONVERT(trigger_name USING utf8mb4), '`') AS statement FROM information_schema.triggers
     WHERE trigger_schema = DATABASE() AND trigger_name REGEXP '^lease_guard_[a-z0-9_-]+$'
    UNION SELECT CONCAT('DROP PROCEDURE IF EXISTS ', CONVERT(routine_name USING utf8mb4)) FROM information_schema.routines
     WHERE routine_schema = DATABASE() AND routine_name REGEXP '^leasehold_(outbox_[a-z_]+|enqueue|withdraw|enqueue_all|reference|lock_sent|lock_one|begin_work|reference_all|queued|confirm|remember)$'
