SET LOCAL ROLE lease_owner;

CREATE OR REPLACE VIEW lease.outbox_sources AS
  SELECT s.kind, s.name, s.place, s.origin, s.server, s.mark, s.is_allowed, s.problem, a.cause || a.commands AS advice, s.first_at,
         s.seen_at, a.cause
    FROM lease.outbox_source s
    LEFT JOIN LATERAL (   -- `advice` is for a forwarder's log, which takes 511 bytes; `leasectl stuck` has the choices
         SELECT CASE s.problem
           WHEN 'waiting' THEN 'it is on another server now, and is forwarded once the former one has been silent for 30 s'
           WHEN 'behind' THEN 'it has lost commits, so it may refer to files that have been deleted since, or lack transfers that were sent. If it is a copy, stop its '
                              || 'forwarder and its workers'
           WHEN 'stranger' THEN 'another outbox feeds this kind, and their workers would delete each other''s files. Give it its own kind'
           ELSE 'it is a copy of an outbox, and would have the original''s files deleted or its transfers sent twice. Stop its '
                || 'forwarder and its workers, or give it its own Leasehold' END,
                CASE s.problem
           WHEN 'waiting' THEN ''
           WHEN 'behind' THEN '. If it was restored, run ''leasectl outbox restored ' || s.kind || ''''
           WHEN 'stranger' THEN ', or if both share their files, run ''leasectl outbox allow ' || s.kind || ''''
           ELSE '. After a restore, run ''leasectl outbox restored ' || s.kind || '''; after a move, ''leasectl outbox allow ' || s.kind
                || ' --move''' END COLLATE "default") a (cause, commands) ON s.problem IS NOT NULL;
COMMENT ON VIEW lease.outbox_sources IS 'The outboxes that feed each kind, and those that are held.';

CREATE OR REPLACE VIEW lease.outbox_items AS
  SELECT s.kind, s.lease, s.serial, l.state, l.since AS granted_at, b.bundle, s.earlier_serial, s.earlier_granted_at
    FROM lease.item_serial s
    LEFT JOIN LATERAL (SELECT x.bundle FROM lease.bundled_item x WHERE x.lease = s.lease AND x.kind = s.kind LIMIT 1) b ON true
    JOIN LATERAL (SELECT x.state, x.since FROM lease.lease x WHERE x.kind = s.kind AND x.lease = coalesce(b.bundle, s.lease) LIMIT 1) l ON true;
COMMENT ON VIEW lease.outbox_items IS 'The items that an outbox requested, with their last grant, if any, and that of an earlier request for the name.';

GRANT SELECT ON lease.outbox_sources, lease.outbox_items TO lease_coordinator, lease_reader;
RESET ROLE;
