-- A row if the binary log keeps the login from creating triggers.
SELECT 1 FROM DUAL
 WHERE @@log_bin AND NOT @@log_bin_trust_function_creators
   AND NOT EXISTS (SELECT 1 FROM information_schema.user_privileges
                    WHERE privilege_type = 'SUPER' AND REPLACE(grantee, '''', '') = CURRENT_USER())
