-- For `leasectl adopt`. $1 the most sends under one key: a transfer that is perhaps paid may have been stopped, so it is not repeated.
-- A Sender of release 0.7.0 takes an item of the record's own generation for an operator's retry, and new items begin with 1 again.
UPDATE leasehold_transfer SET generation = 0, sends = CASE WHEN state IN ('begun', 'undecided') THEN $1 ELSE sends END
 WHERE state IN ('refused', 'returned', 'begun', 'undecided')
