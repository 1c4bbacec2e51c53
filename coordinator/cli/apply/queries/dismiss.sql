-- $1 an application. Ends the reports of its runs, in all of its databases.
DELETE FROM lease.application_fault WHERE subject = $1::text
