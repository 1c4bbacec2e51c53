-- The triggers of a guard that release 0.3.0 added call that release's procedure `meet`. Without it, as after the restore of a
-- dump without routines, they would miss edits. Such a guard then takes no pin until `leasectl apply` has replaced it.
UPDATE lease_guard.guard SET definition = NULL
 WHERE type NOT LIKE '%@%'
   AND NOT EXISTS (SELECT 1 FROM information_schema.routines WHERE routine_schema = 'lease_guard' AND routine_name = 'meet') //
