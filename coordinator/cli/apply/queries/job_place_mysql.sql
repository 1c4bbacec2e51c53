-- As job_place.sql.
SELECT CONCAT(DATABASE(), ' at ', @@hostname, ':', @@port, ' #', LEFT(SHA2(CONCAT(@@server_id, @@datadir), 256), 8))
