-- Gives the current database its own part of the gate, and a table for its effect keys, so that its dump has them.
--
--   mysql shop < effects.sql
--
-- Load gate.sql first. The row without a resource dates the table, and its copies. The CREATE is not in a procedure,
-- because a replica's replicate-do-db judges it by the current database.

DELIMITER //

CALL lease_gate.add_home(DATABASE()) //
CALL lease_gate.plan_keys(DATABASE()) //
PREPARE lease_gate_statement FROM @lease_gate_sql //
EXECUTE lease_gate_statement //
DEALLOCATE PREPARE lease_gate_statement //
CALL lease_gate.add_home(DATABASE()) //
CALL lease_gate.begin_keys(DATABASE()) //

DELIMITER ;
