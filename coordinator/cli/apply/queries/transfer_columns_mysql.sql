-- As transfer_columns.sql.
SELECT 1 FROM information_schema.columns WHERE table_schema = DATABASE() AND table_name = 'leasehold_transfer' AND column_name = $1
