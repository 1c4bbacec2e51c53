-- A row if leasehold_transfer has the column whose name ends the query.
SELECT FROM pg_attribute WHERE attrelid = to_regclass('leasehold_transfer') AND attname = $1
