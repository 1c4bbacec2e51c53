-- $1 kind, $2 mode, $3 the most kinds. Returns no row at that limit.
INSERT INTO lease.kind (kind, mode, ttl_ms, ttl_max_ms, summary, generation_floor)
SELECT $1, $2, 30000, 3600000, '', (SELECT max(generation_floor) FROM lease.kind) WHERE (SELECT count(*) FROM lease.kind) < $3
RETURNING kind
