-- $1 number, $2 how many acts on it were seen, $3 state, $4 actor, $5 why
SELECT lease.act_on_letter($1::text::bigint, $2::text::int, $3::text, $4::text, $5::text)
