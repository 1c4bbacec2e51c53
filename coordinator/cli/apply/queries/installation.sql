-- $1 a kind, $2 the place of an outbox, $3 its mark for that kind.
SELECT (NOT s.is_allowed AND $2::text <> ALL (i.adopted_places))::int AS is_foreign,
       (NOT s.is_allowed AND to_timestamp($3::text::numeric / 1000000) > greatest(i.installed_at, now() - interval '30 seconds'))::int
  FROM lease.installation i,
       LATERAL (SELECT EXISTS (SELECT FROM lease.outbox_sources x WHERE x.kind = $1::text AND x.is_allowed)) s (is_allowed)
