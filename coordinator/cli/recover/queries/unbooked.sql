-- In the application's database: the transfers that the bank may have, and that the application has not booked.
SELECT CONCAT(run, '/', payee) FROM leasehold_transfer WHERE state IN ('begun', 'confirmed', 'undecided')
