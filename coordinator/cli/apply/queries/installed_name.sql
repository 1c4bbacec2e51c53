-- $1 the name of an application's database, $2 the kinds that its outbox has fed, separated by ", ".
SELECT coalesce((SELECT min(k.outbox_of) FROM lease.kinds k WHERE k.kind = ANY (string_to_array($2::text, ', '))),
                substring(regexp_replace(lower($1::text), '[^a-z0-9_-]', '', 'g') FROM '[a-z].{0,31}'), 'application')
