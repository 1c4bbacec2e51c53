-- A row if leasehold_transfer has the columns that release 0.6.0 lacked.
SELECT FROM pg_attribute WHERE attrelid = to_regclass('leasehold_transfer') AND attname = 'noticed'
