-- A row if the table $1 is fenced by the column $2. Any login can read that.
SELECT FROM pg_trigger t
  JOIN pg_depend d ON d.classid = 'pg_trigger'::regclass AND d.objid = t.oid AND d.refobjid = t.tgrelid
  JOIN pg_attribute a ON a.attrelid = t.tgrelid AND a.attnum = d.refobjsubid
 WHERE t.tgrelid = $1::regclass AND t.tgname = 'lease_fence_insert' AND a.attname = $2
