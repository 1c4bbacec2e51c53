-- $1 a JSON array of jobs, as KIND/JOB, and $2 the result of job_place.sql. Returns each job with another database that has run it, or with ''.
SELECT j.name, coalesce(min('the database ' || p.place), '')
  FROM json_array_elements_text($1::text::json) j (name)
  LEFT JOIN lease.job_places p ON p.kind || '/' || p.job = j.name AND p.place <> $2::text
 GROUP BY j.name ORDER BY j.name
