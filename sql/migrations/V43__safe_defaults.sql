-- The version keeps an older `leasectl migrate` from replacing this release's functions and views.
SET LOCAL ROLE lease_owner;

-- Only the coordinators of 0.9.0, whose schema was 42, can go on working. Older ones must be stopped.
UPDATE lease.setting SET schema_version = 43, oldest_program = 42;

-- A rebuild of lease.state had two passes over the leases, and now has one. An unfinished one begins that pass anew.
UPDATE lease.state_rebuild SET phase = 1, after_kind = '', after_lease = '' WHERE last_number IS NULL AND phase > 0;
DROP FUNCTION IF EXISTS lease.names_to_rebuild(text, text, text, int);

DROP FUNCTION IF EXISTS lease.with_older_ending(lease.transfer_payment, lease.lease, text, int);

ALTER TABLE lease.kind ADD COLUMN overdue_after_ms bigint NOT NULL DEFAULT 43200000;
COMMENT ON COLUMN lease.kind.overdue_after_ms IS 'A grant that is still renewed after this long is reported. 0: never.';

-- A difference is no longer a state of a transfer. One that was dismissed is shown as what its record says. Any other is listed as
-- failed, and its retry lets the release report the period. The application's record keeps both amounts in its detail.
UPDATE lease.lease l
   SET health.code = CASE WHEN l.dismissed_at IS NULL THEN NULL
                          WHEN EXISTS (SELECT FROM lease.transfer_payment t WHERE t.lease = l.lease AND t.kind = l.kind AND t.state = 'unsent')
                          THEN 'dropped' ELSE 'sent' END
 WHERE l.state = 'dead' AND (l.health).code = 'differs';
COMMENT ON COLUMN lease.transfer_payment.difference IS 'what was due less what was paid, as schema 42 or an older one last listed it';
COMMENT ON COLUMN lease.transfer_payment.booked IS 'the difference that an operator dismissed as booked under schema 42 or an older one, or the word unknown';
DROP FUNCTION IF EXISTS lease.adopt_differences(json, json);

ALTER TABLE lease.transfer_payment ADD COLUMN reported_fence bigint, ADD COLUMN unanswered_fence bigint;
COMMENT ON COLUMN lease.transfer_payment.reported_fence IS 'a record with a lower fence is older than this copy';
COMMENT ON COLUMN lease.transfer_payment.unanswered_fence IS 'that of the last grant, until its Sender has answered';

ALTER TABLE lease.outbox_source
  ADD COLUMN address text,
  DROP CONSTRAINT source_has_known_problem,
  ADD CONSTRAINT source_has_known_problem CHECK (problem IN ('stranger', 'copy', 'clone', 'behind', 'waiting', 'unadopted', 'elsewhere'));
COMMENT ON COLUMN lease.outbox_source.address IS 'the hosts and ports in its forwarder''s settings';

CREATE TABLE lease.operator_decision (
  kind          text COLLATE "C",
  lease         text COLLATE "C",
  number        bigint NOT NULL UNIQUE,
  at            timestamptz NOT NULL,
  decision      text NOT NULL,
  retried_after bigint,
  PRIMARY KEY (lease, kind)
);
COMMENT ON TABLE lease.operator_decision IS 'The last decision on each transfer, period and kind. Forwarders copy them to the applications.';
COMMENT ON COLUMN lease.operator_decision.lease IS 'empty for the pause of a kind';
COMMENT ON COLUMN lease.operator_decision.number IS 'rises in the order of the commits';

ALTER TABLE lease.identity ADD COLUMN forgot_at timestamptz;
COMMENT ON COLUMN lease.identity.forgot_at IS 'until when decisions may have been made that neither this database nor the topics have';
ALTER TABLE lease.lost_record ADD COLUMN facts jsonb;
COMMENT ON COLUMN lease.lost_record.facts IS 'the members of a result about a transfer, a pause or a period''s outcome';
CREATE INDEX lost_record_by_lease ON lease.lost_record (lease, kind, number);
DROP FUNCTION IF EXISTS lease.recover_transfers();
COMMENT ON COLUMN lease.kind.pause_cause IS 'restore, while only a recovery has asked for the pause';

RESET ROLE;
