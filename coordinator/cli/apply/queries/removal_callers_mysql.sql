-- A trigger or routine of the application's that calls Leasehold.
SELECT MIN(name) FROM (
    SELECT CONVERT(trigger_name USING utf8mb4) AS name, CONVERT(action_statement USING utf8mb4) AS body FROM information_schema.triggers WHERE trigger_schema = DATABASE()
    UNION SELECT CONVERT(routine_name USING utf8mb4), CONVERT(routine_definition USING utf8mb4) FROM information_schema.routines WHERE routine_schema = DATABASE()) c
    WHERE name NOT REGEXP '^(leasehold_|lease_guard_|remove_leasehold$)' AND body REGEXP 'CALL +`?(leasehold_|lease_gate|lease_guard)'
