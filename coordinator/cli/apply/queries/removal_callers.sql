-- A function of the application's that calls Leasehold. The server does not track such a call.
SELECT min(proname::text) FROM pg_proc WHERE prosrc ~ 'lease_(outbox|gate|guard)[.]'
                AND pronamespace::regnamespace::text !~ '^lease(_stamp|_guard|_gate|_outbox)?$'
