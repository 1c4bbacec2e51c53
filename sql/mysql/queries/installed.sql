-- The current database, and how much of the guard and the gate exists: the guard's two central tables, the gate's, their
-- procedures, guards' triggers in the current database, and the procedures that run as another login.
SELECT COALESCE(DATABASE(), ''),
       (SELECT COUNT(*) FROM information_schema.tables
         WHERE table_schema = 'lease_guard' AND table_name IN ('version', 'node')),
       (SELECT COUNT(*) FROM information_schema.tables WHERE table_schema = 'lease_gate' AND table_name = 'version'),
       (SELECT COUNT(*) FROM information_schema.routines WHERE routine_schema IN ('lease_guard', 'lease_gate')),
       (SELECT COUNT(*) FROM information_schema.triggers
         WHERE event_object_schema = DATABASE() AND LEFT(trigger_name, 12) = 'lease_guard_'),
       (SELECT COUNT(*) FROM information_schema.routines
         WHERE routine_schema IN ('lease_guard', 'lease_gate') AND security_type = 'DEFINER'
           AND HEX(definer) <> HEX(CURRENT_USER()))
