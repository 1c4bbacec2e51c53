-- $1 a kind, $2 an application, $3 its database, $4 the columns that its file declares, $5 the values that they have replaced.
-- With $6, it takes those columns over from other files.
WITH taken AS (
  UPDATE lease.kind_setup s SET declared = s.declared - ARRAY(SELECT jsonb_object_keys($4::text::jsonb))
   WHERE s.kind = $1::text AND s.application <> $2::text AND $6::text::boolean)
INSERT INTO lease.kind_setup VALUES ($1::text, $2::text, $3::text, $4::text::jsonb, $5::text::jsonb)
ON CONFLICT (kind, application) DO UPDATE SET database = EXCLUDED.database, declared = EXCLUDED.declared, replaced = EXCLUDED.replaced
