-- $1 the scripts that install Leasehold in an application's database. Returns what they create and the removal drops, separated
-- by commas: the objects in PostgreSQL's schemas, and the procedures in a MySQL database. Older releases have also created the
-- names that are spelled out.
SELECT (SELECT string_agg(DISTINCT found[1], ',') || ',lease.assert_side_rows,lease.warn_of_live_runs'
          FROM regexp_matches($1::text, 'CREATE (?:OR REPLACE |UNLOGGED )?(?:FUNCTION|VIEW|TABLE|TYPE|SEQUENCE) (?:IF NOT EXISTS )?'
                                        '(lease\w*\.\w+)', 'g') found),
       (SELECT string_agg(DISTINCT found[1], ',') || ',leasehold_outbox_mark,leasehold_outbox_prepare'
          FROM regexp_matches($1::text, 'CREATE PROCEDURE (?:IF NOT EXISTS )?(leasehold_\w+)', 'g') found)
