-- Of the table $1: the column that is its rows' own id, the number of unique keys without that, and its currency's column.
-- An own id is a whole primary key that refers to no other table, and is generated, or is named as an id and is no text.
SELECT lower(o.attname),
       (SELECT count(*) FROM pg_index i
         WHERE i.indrelid = c.oid AND i.indisunique AND (o.attnum IS NULL OR o.attnum <> ALL (i.indkey::int2[]))),
       (SELECT lower(a.attname) FROM pg_attribute a
         WHERE a.attrelid = c.oid AND a.attname ~* '^(currency|ccy)(_?(code|cd|id))?$' AND NOT a.attisdropped LIMIT 1)
  FROM pg_class c
  LEFT JOIN pg_index p ON p.indrelid = c.oid AND p.indisprimary AND p.indnkeyatts = 1
  LEFT JOIN pg_attribute o ON o.attrelid = c.oid AND o.attnum = p.indkey[0]
        AND NOT EXISTS (SELECT FROM pg_constraint f WHERE f.conrelid = c.oid AND f.contype = 'f' AND o.attnum = ANY (f.conkey))
        AND (o.attidentity <> '' OR o.atthasdef
             OR lower(o.attname) IN ('id', lower(c.relname) || '_id') AND o.atttypid NOT IN ('text'::regtype, 'varchar'::regtype))
 WHERE c.oid = to_regclass($1) AND c.relkind IN ('r', 'p')
