-- A trigger, routine, view, event or foreign key of the application's that names what the removal drops. One in another database
-- counts if it names this database too. $1 has the procedures, $2 the records that go, and $3 the value of --despite.
SELECT MIN(name) FROM (
    SELECT CONVERT(trigger_schema USING utf8mb4) AS db, CONVERT(trigger_name USING utf8mb4) AS name,
           CONVERT(CONCAT(event_object_table, ' ', action_statement) USING utf8mb4) AS body
      FROM information_schema.triggers WHERE trigger_name NOT REGEXP '^lease_guard_[a-z0-9_-]+$' OR INSTR(action_statement, 'lease_guard') = 0
    UNION ALL SELECT CONVERT(routine_schema USING utf8mb4), CONVERT(routine_name USING utf8mb4), CONVERT(routine_definition USING utf8mb4)
      FROM information_schema.routines WHERE CONVERT(routine_name USING utf8mb4) NOT REGEXP CONCAT('^(remove_leasehold|', REPLACE($1, ',', '|'), ')$')
    UNION ALL SELECT CONVERT(table_schema USING utf8mb4), CONVERT(table_name USING utf8mb4), CONVERT(view_definition USING utf8mb4)
      FROM information_schema.views
    UNION ALL SELECT CONVERT(event_schema USING utf8mb4), CONVERT(event_name USING utf8mb4), CONVERT(event_definition USING utf8mb4)
      FROM information_schema.events
    UNION ALL SELECT CONVERT(constraint_schema USING utf8mb4), CONVERT(constraint_name USING utf8mb4),
                     CONVERT(CONCAT(unique_constraint_schema, '.', referenced_table_name) USING utf8mb4)
      FROM information_schema.referential_constraints) own
    WHERE db NOT IN ('lease_guard', 'lease_gate', 'sys') AND NOT FIND_IN_SET(name COLLATE utf8mb4_bin, $3)
      AND LOWER(body) COLLATE utf8mb4_bin REGEXP CONCAT(
            '(?<![a-z0-9_])',
            IF(HEX(db) = HEX(DATABASE()), '(lease_guard|lease_gate|',
               CONCAT(CHAR(92 USING utf8mb4), 'Q', LOWER(CONVERT(DATABASE() USING utf8mb4)), CHAR(92 USING utf8mb4), 'E[`" ]*[.][`" ]*(')),
            REPLACE(CONCAT_WS(',', $1, NULLIF($2, '')), ',', '|'),
            '|leasehold_(outbox|fate|forwarder|source|decision|effect))(?![a-z0-9_])') COLLATE utf8mb4_bin
