-- $1 table, $2 type, $3 comma-separated lists of columns, $4 children, $5 references, $6 version column, $7 label,
-- $8 dry run.
SELECT $2::text, g.table_name, g.is_protected::text, g.detail
  FROM lease.add_guard($1::text::regclass, $2, regexp_split_to_array(array_to_string($3::text[], ','), '\s*,\s*'),
                       $4::text[]::regclass[], $5::text[]::regclass[], $6, $7, $8) g
