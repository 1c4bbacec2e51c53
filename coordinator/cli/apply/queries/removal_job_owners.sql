-- $1 a JSON array of jobs, as KIND/JOB, and $2 a database. Returns each job with another database that runs it, or with ''.
-- A job says "shop.public at HOST #SERVER" where leasectl says "shop #SERVER". On MySQL only the names agree.
SELECT j.name, coalesce(min('the database ' || p.place), '')
  FROM json_array_elements_text($1::text::json) j (name)
  LEFT JOIN lease.job_places p ON p.kind || '/' || p.job = j.name
   AND regexp_replace(p.place, '\.public at .* #', ' #') <> $2::text AND split_part(p.place, ' at ', 1) <> split_part($2::text, ' #', 1)
 GROUP BY j.name ORDER BY j.name
