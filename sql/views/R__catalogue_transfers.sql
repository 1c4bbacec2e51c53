-- Written by tools/findings/generate.py from findings/transfers.toml. Do not edit.
SET LOCAL ROLE lease_owner;

CREATE OR REPLACE VIEW lease.transfer_states (state, place, is_listed, is_dismissed) AS VALUES
  ('undecided', 1, true, false),
  ('returned', 2, true, false),
  ('refused', 3, true, false),
  ('failed', 4, false, false),
  ('waiting', 5, false, true),
  ('held', 6, false, true),
  ('withheld', 7, false, true),
  ('dropped', 8, false, true),
  ('sent', 9, false, false);
COMMENT ON VIEW lease.transfer_states IS
  'The states in which transfers are shown, and how a Sender ends an item with each. Internal.';
GRANT SELECT ON lease.transfer_states TO lease_coordinator, lease_reader;

CREATE OR REPLACE VIEW lease.record_states (state, bank) AS VALUES
  ('undecided', 'maybe'),
  ('returned', 'no'),
  ('refused', 'no'),
  ('held', 'no'),
  ('sent', 'yes'),
  ('disputed', 'maybe'),
  ('unsent', 'no'),
  ('begun', 'maybe'),
  ('denied', 'no'),
  ('confirmed', 'yes');
COMMENT ON VIEW lease.record_states IS 'The states of a transfer''s record, and whether the bank has paid. Internal.';
GRANT SELECT ON lease.record_states TO lease_coordinator, lease_reader;

RESET ROLE;
