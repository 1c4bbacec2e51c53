-- What the coordinator remembers of each transfer, beyond its present item.
SET LOCAL ROLE lease_owner;

ALTER TYPE lease.input ADD ATTRIBUTE transfer text;

ALTER TABLE lease.transfer_payment
  ADD COLUMN state text,
  ADD COLUMN amount text,
  ADD COLUMN currency text,
  ADD COLUMN key_number int,
  ADD COLUMN sendable_since timestamptz,
  ADD COLUMN difference text,
  ADD COLUMN booked text,
  ADD COLUMN is_stopped boolean NOT NULL DEFAULT false,
  ADD COLUMN is_reopened boolean NOT NULL DEFAULT false,
  ADD COLUMN retried_after bigint,
  ADD COLUMN resolved_at timestamptz,
  ADD COLUMN upheld_payments int[];
COMMENT ON TABLE lease.transfer_payment IS 'A copy of each transfer''s record, and its operators'' decisions. They outlast its items, and a restore of the application''s database.';
COMMENT ON COLUMN lease.transfer_payment.state IS 'of its record; new before the first grant, and NULL in a row of schema 39';
COMMENT ON COLUMN lease.transfer_payment.amount IS 'what was sent or last tried; NULL if that is unknown';
COMMENT ON COLUMN lease.transfer_payment.sendable_since IS 'the earliest time at which the bank may have got the present payment';
COMMENT ON COLUMN lease.transfer_payment.difference IS 'what is due less what was paid, as it was last listed';
COMMENT ON COLUMN lease.transfer_payment.booked IS 'the difference that an operator has dismissed as booked, or the word unknown';
COMMENT ON COLUMN lease.transfer_payment.is_stopped IS 'an operator has cancelled or dismissed it, and has not taken that back';
COMMENT ON COLUMN lease.transfer_payment.is_reopened IS 'an operator has reopened its item, and no Sender has ended it since';
COMMENT ON COLUMN lease.transfer_payment.retried_after IS 'the last fence before an operator asked for a payment';
COMMENT ON COLUMN lease.transfer_payment.resolved_at IS 'when an operator last gave a verdict';
COMMENT ON COLUMN lease.transfer_payment.upheld_payments IS 'those whose notice of a return an operator has found to be wrong';

-- A dismissal now stops a held or withheld transfer. Only the journal has the earlier ones.
UPDATE lease.lease l SET health.code = 'dropped'
 WHERE l.state = 'dead' AND (l.health).code IN ('held', 'withheld')
   AND (SELECT j.event FROM lease.journal j WHERE j.subject = l.lease AND j.kind = l.kind AND j.event IN ('retried', 'dismissed')
         ORDER BY j.number DESC LIMIT 1) = 'dismissed';

UPDATE lease.setting SET schema_version = 40;

RESET ROLE;
