SET LOCAL ROLE lease_owner;

-- lease.add_guard for a guard that exists. It may have more tables than are asked for, but not fewer. None is added,
-- because that would change the basis of the runs that are to be continued.

CREATE OR REPLACE FUNCTION lease.refuse_missing_member(m lease.guard_member, p_is_named boolean) RETURNS void
LANGUAGE plpgsql AS $$
DECLARE
  v_parent constant regclass := (lease.member(m.type, m.parent_no)).relation;
  is_further constant boolean := EXISTS (SELECT FROM lease.guard_member x
                                          WHERE (x.type, x.role, x.relation) = (m.type, m.role, m.relation) AND x.no < m.no);
  v_live constant bigint := lease.live_among(lease.runs_over(ARRAY[m.type]));
BEGIN
  PERFORM lease.refuse_guard(
    format('%s is already guarded, without the link from %s (%s) to %s (%s)', m.type, v_parent,
           array_to_string(m.parent_columns, ', '), m.relation, array_to_string(m.own_columns, ', ')),
    format('%sIf runs read it and no job watches it: %s; otherwise: %s',
           (SELECT format('%s/%s is running without it: if it reads those rows, cancel it, discard its output and use '
                          'leasectl start-over. ', l.kind, l.lease) FROM lease.guard_run l WHERE l.fence = v_live),
           CASE WHEN m.foreign_key IS NULL
                THEN format('SELECT lease.guard_linked(%L, lease.link(%L, %L, %L, %L, %L))', m.type, m.relation, m.own_columns,
                            v_parent, m.parent_columns, m.role)
                ELSE format('SELECT lease.guard_related(%L, %L, %L, p_foreign_key => %L)', m.type, m.relation, m.role,
                            m.foreign_key) END,
           CASE WHEN m.foreign_key IS NULL OR p_is_named AND NOT is_further THEN 'leave it out of the arguments'
                ELSE format('SELECT lease.ignore_links(%L, %L, %L)', m.type, m.relation, m.foreign_key) END));
END
$$;

DROP FUNCTION IF EXISTS lease.has_members;
CREATE OR REPLACE FUNCTION lease.repeat_guard(p_type text, p_children regclass[], p_references regclass[],
  p_links lease.named_link[], p_reads lease.table_read[])
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
  v_last constant int := (SELECT max(m.no) FROM lease.guard_member m WHERE m.type = p_type);
  v_named constant regclass[] := ARRAY(SELECT coalesce(pg_partition_root(t), t) FROM unnest(p_children || p_references) t
                                       UNION SELECT k.relation FROM unnest(p_links) k);
BEGIN
  PERFORM lease.refuse_guard(format('the guard of %s is damaged at %s: %s', p_type, d.table_name, d.finding), d.remedy)
     FROM lease.side_guard_damage d WHERE d.type = p_type AND d.stops_starts;
  PERFORM lease.refuse_guard(format('%s is already guarded, with only some columns of %s', p_type, m.relation),
                             format('To guard other columns: SELECT lease.unguard_table(%L), then guard it again.', p_type))
     FROM lease.guard_member m LEFT JOIN unnest(p_reads) r ON r.relation = m.relation
    WHERE m.type = p_type AND (m.relation = ANY (v_named) OR NOT r.columns <@ lease.watched_columns(m))
      AND NOT EXISTS (SELECT FROM lease.guard_member x
                       WHERE (x.type, x.relation) = (m.type, m.relation) AND (x.no = 0 OR x.columns IS NULL));
  PERFORM lease.attach_members(p_type, p_children, p_references, p_links, p_reads);   -- the refusal undoes it
  PERFORM lease.refuse_missing_member(m, m.relation = ANY (v_named))
     FROM lease.guard_member m WHERE m.type = p_type AND m.no = v_last + 1;
  -- What a new guard would leave open too is listed once the queries read it.
  DELETE FROM lease.guard_ignored i USING lease.open_links o
   WHERE o.type = p_type AND (i.type, i.relation, i.link) = (o.type, o.relation, o.link) AND i.is_assumed
     AND lease.is_link_read(p_reads, o.relation, o.own_columns, o.parent, o.parent_columns);
END
$$;

RESET ROLE;
