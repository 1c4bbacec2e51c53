-- For `leasectl adopt`. $1 the most sends under one key: a transfer that is perhaps paid may have been stopped, so it is not repeated.
-- A refused negative amount needs no retry once a redo has made it positive. It may have been stopped, so it becomes 0, which needs one.
UPDATE leasehold_transfer SET sends = CASE WHEN state IN ('begun', 'undecided') THEN $1 ELSE sends END,
       amount = CASE WHEN state = 'refused' AND amount LIKE '-%' THEN '0' ELSE amount END
 WHERE state IN ('refused', 'returned', 'begun', 'undecided')
