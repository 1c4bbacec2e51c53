-- A transfer that waits for a batch file.
SELECT run FROM leasehold_transfer WHERE receipt = '~file' LIMIT 1
