-- Whether the guard of the type $1 on the table $2 was last made from the arguments in the third parameter: 'same', 'other' or 'unknown'. Any login
-- can read that. Returns no row if there is no such guard.
SELECT CASE WHEN d.text IS NULL THEN 'unknown' WHEN d.text = md5($3) THEN 'same' ELSE 'other' END
  FROM pg_trigger t, obj_description(t.tgfoid, 'pg_proc') d (text)
 WHERE t.tgrelid = $2::regclass AND t.tgname ~ ('^lease_guard[.]' || $1 || '(@[0-9]+)?[.]0([.]|$)') LIMIT 1
