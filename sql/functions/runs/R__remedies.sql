SET LOCAL ROLE lease_owner;

-- The choices of a row of lease.run_problems, whose `remedy` names them in order. Reports call it only for the rows that
-- they show. In a command, %1$s is the run, %2$s its job, %3$s the row's safe command, and %4$s the operator and the reason.
-- For a job that comes after another, %5$s is that one's run, and %6$s its own name. Such a job is never told to discard.
CREATE OR REPLACE FUNCTION lease.run_choices(p_remedy text[], p_kind text, p_lease text, p_job text, p_command text) RETURNS jsonb
LANGUAGE plpgsql STABLE SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  output constant text := 'the period''s output, at the job''s next call';
  progress constant text := 'the record of what it has done, so whatever you left is done twice';
  undone constant text := 'once you have discarded its output and undone its other writes';
  v_run constant text := lease.shell_word(p_kind || '/' || p_lease);
  v_job constant text := lease.shell_word(p_kind || '/' || coalesce(p_job, p_lease));
  v_earlier constant text := CASE WHEN 'redo_earlier' = ANY (p_remedy) THEN (
    SELECT lease.shell_word(p_kind || '/' || f.after || substr(p_lease, length(p_job) + 1))
      FROM lease.follower f WHERE f.job = p_job AND f.kind = p_kind) END;
BEGIN
  RETURN (
    SELECT jsonb_agg(lease.choice(c.condition, format(c.command, v_run, v_job, p_command, '--actor NAME --reason TEXT', v_earlier,
                                                      lease.shell_word(p_job)), c.destroys) -> 0
                     ORDER BY array_position(p_remedy, c.name))
      FROM (VALUES
        ('see_progress', 'to see how far it came', '%3$s', NULL),
        ('see_history', 'to see what it has done so far', '%3$s', NULL),
        ('see_blocker', 'to see what was in its way', '%3$s', NULL),
        ('see_jobs', 'to see how the jobs of its kind stand', '%3$s', NULL),
        ('set_up', 'if it lacks a table or a privilege, to see how to add them', '%3$s', NULL),
        ('see_zones', 'to find the zone''s current name', '%3$s', NULL),
        ('follow', 'if the job will settle it, to follow that', 'leasectl jobs %2$s', NULL),
        ('delete_rows', 'once you have deleted those rows, because they have paid nothing, to follow the job''s next call',
         'leasectl jobs %2$s', NULL),
        ('go_on', 'to let it go on', 'leasectl retry %1$s %4$s', NULL),
        ('keep_effects', 'to let its next run skip the effects that it has committed', 'leasectl retry %1$s %4$s', NULL),
        ('recheck', 'once you have corrected the cause', 'leasectl retry %1$s %4$s', 'the period''s output, if it starts over'),
        ('leave', 'to leave it as it is', 'leasectl dismiss %1$s %4$s', NULL),
        ('settled_later', 'once you have settled the difference in a later period', 'leasectl dismiss %1$s %4$s', NULL),
        ('hide', 'to hide this until the job''s next attempt', 'leasectl dismiss %1$s %4$s', NULL),
        ('retire', 'if it is no longer meant to run at all', 'leasectl retire %2$s %4$s', NULL),
        ('rows_have_paid', 'if those rows have paid the period in full, or once you have paid the rest in the same way',
         'leasectl close %1$s --paid-elsewhere --app-database URL %4$s', NULL),
        ('paid_elsewhere', 'if it was paid in full by other means, so that the job must skip it for good',
         'leasectl close %1$s --paid-elsewhere --app-database URL %4$s', NULL),
        ('abandon', 'if it must never be paid; the rows that it has written stay, so keep them from being sent', 'leasectl close %1$s --abandoned --app-database URL %4$s', NULL),
        ('redo', 'to redo it', 'leasectl start-over %1$s --discard --app-database URL %4$s', output),
        ('discard', 'if the job can discard its output itself', 'leasectl start-over %1$s --discard --app-database URL %4$s', output),
        ('undone', undone, 'leasectl start-over %1$s --output-discarded %4$s', progress),
        ('undone_in_application', undone, 'leasectl start-over %1$s --output-discarded --app-database URL %4$s', progress),
        ('change_undone', 'once you have undone the change, to follow the job''s next call', 'leasectl jobs %2$s', NULL),
        ('accept_change', 'if its output must stay: to give up a redo, or to compute the rest from the changed data or version',
         'leasectl retry %1$s --accept-change %4$s', NULL),
        ('rest_paid', 'once the bank''s statement covers the job''s last attempt, and you have paid by other means those who are not on it; '
                      'an earlier statement or your own tables may lack the last payments, and those payees would be paid twice',
         'leasectl close %1$s --paid-elsewhere --app-database URL %4$s', NULL),
        ('amounts_right', 'once you have checked that its amounts are right', 'leasectl dismiss %1$s --doubts %4$s', NULL),
        ('rows_back', 'if rows have changed since the seal, once you have put them back, to follow the job''s next call', 'leasectl jobs %2$s', NULL),
        ('earlier_code', 'if the period finished without a seal, once this job''s earlier code has sent it, to see that', 'leasectl jobs %2$s', NULL),
        ('redo_earlier', 'if no other code has sent it, to compute and seal the period again',
         'leasectl start-over %5$s --discard --despite %6$s --app-database URL %4$s', 'the earlier job''s output for the period, at its next call')
      ) c (name, condition, command, destroys)
     WHERE c.name = ANY (p_remedy));
END
$$;

GRANT EXECUTE ON FUNCTION lease.run_choices TO lease_coordinator, lease_reader;
RESET ROLE;
