-- The outbox's procedures that do not read a table while they insert a key, and so can deadlock. Only an administrator and their
-- definer see their text. Another login sees whether they are older than a procedure that release 0.7.0 has added.
SELECT r.routine_name FROM information_schema.routines r
 WHERE r.routine_schema = DATABASE()
   AND r.routine_name IN ('leasehold_enqueue', 'leasehold_enqueue_all', 'leasehold_withdraw', 'leasehold_reference', 'leasehold_outbox_lock_keys')
   AND COALESCE(INSTR(NULLIF(r.routine_definition, ''), IF(INSTR(VERSION(), 'MariaDB'), 'leasehold_forwarder v', 'leasehold_outbox v')) = 0,
                r.created + INTERVAL 1 HOUR < (SELECT n.created FROM information_schema.routines n
                                                WHERE n.routine_schema = DATABASE() AND n.routine_name = 'leasehold_lock_one'))
 ORDER BY 1
