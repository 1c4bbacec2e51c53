-- A live run that works in this database, or that has pinned rows of it from another.
SELECT MIN(p.run) FROM lease_guard.intact_pins p WHERE p.until > UTC_TIMESTAMP(6) AND p.fence IN (
    SELECT fence FROM lease_guard.pin_home WHERE home = DATABASE()
    UNION SELECT t.fence FROM lease_guard.pinned_type t JOIN lease_guard.guards g ON g.guard_key = t.type WHERE g.table_schema = DATABASE())
