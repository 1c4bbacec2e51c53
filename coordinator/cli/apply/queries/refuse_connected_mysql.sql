-- Leaves a statement that fails while the login $1 is connected. A script cannot raise an error of its own, so it names an unknown column.
SET @leasehold_sql = IF(EXISTS (SELECT 1 FROM information_schema.processlist WHERE user = SUBSTRING_INDEX($1, '@', 1) AND db = DATABASE()),
  'DO `nothing is revoked: the former login is still connected`', 'DO 0')
