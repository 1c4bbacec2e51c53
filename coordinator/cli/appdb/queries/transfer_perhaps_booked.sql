-- For `leasectl adopt`. It names each transfer whose difference an operator may have dismissed as booked.
-- The record's detail has the difference until a return replaces it, so each returned transfer of a redone period counts too.
SELECT CONCAT(run, '/', payee) FROM leasehold_transfer
 WHERE state = 'sent' AND detail IS NOT NULL
    OR state = 'unsent' AND detail LIKE '% was sent, and %'
    OR payment > 1 AND run IN (SELECT REPLACE(note.run, '/~released/', '/') FROM leasehold_job note
                                WHERE note.run LIKE '%/~released/%' AND REPLACE(note.last_position, ' ', '') LIKE '%"redone":true%')
