-- $1 an application, $2 its database, $3 a JSON array of entries.
INSERT INTO lease.setup VALUES ($1::text, $2::text, $3::text::jsonb)
ON CONFLICT (application, database) DO UPDATE SET entries = EXCLUDED.entries
