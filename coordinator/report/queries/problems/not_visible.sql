SELECT 'transactions' AS subject, NULL AS since, format('%s cannot see the age of other sessions'' transactions', current_user) AS cause,
       NULL AS command, lease.choice('to let it see them', format('GRANT pg_read_all_stats TO %I', current_user)) AS choices
 WHERE NOT pg_has_role(current_user, 'pg_read_all_stats', 'USAGE')
