-- As database.sql, but each server gives another name. MariaDB has no server_uuid, and skips that comment.
SELECT CONCAT(DATABASE(), ' #', LEFT(SHA2(COALESCE(/*!80000 @@server_uuid, */ CONCAT(@@hostname, @@port, @@datadir)), 256), 8))
