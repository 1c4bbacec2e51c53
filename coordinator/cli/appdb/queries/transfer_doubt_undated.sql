-- For `leasectl adopt`. $1 the most sends under one key. A restore leaves it to the coordinator to remember when a payment was
-- begun. Without that time, `find` may not look back far enough, so a person decides if it finds nothing.
UPDATE leasehold_transfer SET sends = $1 WHERE state IN ('begun', 'undecided') AND keyed_at IS NULL
