-- $1 kind, $2 mode, $3 the most kinds. Returns no row at that limit.
INSERT INTO lease.kind (kind, mode, ttl_ms, ttl_max_ms, summary)
SELECT $1, $2, 30000, 3600000, '' WHERE (SELECT count(*) FROM lease.kind) < $3
RETURNING kind
