-- For `leasectl adopt`, on any server. A Sender takes an item of the record's own generation for an operator's retry, and a new
-- installation's items begin with 1 again.
UPDATE leasehold_transfer SET generation = 0 WHERE state IN ('refused', 'returned')
