"""Time in the search. Delays end when the month says so, which makes a history quick and repeatable.

Only this file touches Leasehold's tables, and it changes only times. The tests in ../money wait for the real delays.
"""

import time

from waiting import eventually

POSTPONE = """
CREATE FUNCTION public.postpone() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
  NEW.ready_at := now() + interval '1 day';
  NEW.check_at := NEW.ready_at;
  RETURN NEW;
END $$;
CREATE TRIGGER postpone BEFORE UPDATE ON lease.lease FOR EACH ROW
  WHEN (OLD.state = 'held' AND NEW.state = 'ready') EXECUTE FUNCTION public.postpone()"""
ITEMS = """
SELECT lease, ended_at IS NULL OR state = 'dead' AND dismissed_at IS NULL, state = 'held' OR ready_at <= now(), fence
  FROM lease.lease WHERE kind = 'transfers' ORDER BY lease"""
IS_HELD = "position('held' IN payload) > 0"
PAST, POSTPONED = "'2020-01-01'", "'3000-01-01'"


class Waits:
    def __init__(self, coordinator, app):
        self.coordinator, self.app, self.session = coordinator, app, app.session()
        self.now = "UTC_TIMESTAMP(6)" if app.is_mysql else "now()"
        self.decisions = "leasehold_decision" if app.is_mysql else "lease_outbox.decision"
        coordinator.query(POSTPONE)

    def until_rest(self, has_workers=lambda: False):
        """Until the forwarder has nothing to pass on, and the workers have nothing to do."""
        if self.coordinator.query("SELECT 1 FROM lease.kind WHERE kind = 'transfers' AND is_paused"):
            time.sleep(1)  # Nothing may happen, so there is nothing to wait for.
            return
        eventually(lambda: self._is_at_rest(has_workers()), 180, "the transfers rest", every=0.15)

    def until_forwarded(self):
        """Until a forwarder that has just started may send."""
        since = self.coordinator.value("SELECT extract(epoch FROM now()) * 1000000")
        heard = "SELECT 1 FROM lease.outbox_source WHERE is_allowed AND mark > %s"
        eventually(lambda: self.coordinator.query(heard, [since]), 90, "the forwarder is heard", every=0.1)

    def until_copied(self):
        """Until the forwarder has copied the operators' decisions, which takes a fraction of a second."""
        newest = "SELECT coalesce(extract(epoch FROM max(at)) * 1000000, 0) FROM lease.operator_decision"
        copied = f"SELECT 1 FROM {self.decisions} WHERE decided_at >= {int(self.coordinator.value(newest))} LIMIT 1"
        eventually(lambda: self._query(copied), 30, "the decisions are copied", every=0.1)

    def skip_delays(self):
        """Ends those of the transfers that are put off or held."""
        self._set_due(self._rows(f"due_at = {POSTPONED}"), PAST)
        self._change_leases("ready_at = now(), check_at = now() WHERE ready_at > now()")

    def bring_holds_near(self):
        """A worker rechecks a held transfer in the last minute before its row is due."""
        self.recheck_at = self._query(f"SELECT {self.now} + INTERVAL '55' SECOND")[0][0]
        self._set_due(self._rows(f"due_at = {POSTPONED} AND {IS_HELD}"), f"'{self.recheck_at}'")

    def until_rechecked(self):
        eventually(lambda: not self._rows(f"due_at = '{self.recheck_at}'"), 45, "the holds are rechecked", every=0.15)

    def expire_grants(self):
        """Ends the claims and the grants of a worker that was killed."""
        self.coordinator.query("UPDATE lease.demand SET open_until = now()")
        self._change_leases("lease_until = now(), check_at = now() WHERE state = 'held'")
        eventually(lambda: not self.coordinator.query("SELECT 1 FROM lease.lease WHERE state = 'held'"), 90, every=0.1)

    def skip_keep(self):
        """Purges as if the longest `keep` had passed."""
        self.coordinator.query("SELECT pg_advisory_xact_lock(1279611205, 5), lease.count_arrivals(100000, now())")
        self.coordinator.query(
            "SELECT pg_advisory_xact_lock(1279611205, 5), lease.purge_leases(100000, now() + interval '401 days')"
        )

    def skip_silence_of_forwarder(self):
        self.coordinator.query("UPDATE lease.outbox_source SET seen_at = seen_at - interval '15 seconds'")

    def skip_silence_of_installation(self):
        table = "leasehold_source" if self.app.is_mysql else "lease_outbox.source"
        self.app.query(f"UPDATE {table} SET mark = mark - 60000000")

    def _change_leases(self, change):
        """The coordinator's searches skip the times that they have found empty, unless they begin anew."""
        self.coordinator.query(f"UPDATE lease.lease SET {change}")
        self.coordinator.query("SELECT pg_advisory_xact_lock(1279611205, 1); DELETE FROM lease.scan_start")

    def _is_at_rest(self, has_workers):
        items = self.coordinator.query(ITEMS)
        self._set_due(self._rows(f"serial IS NULL AND due_at > {self.now} AND due_at < {POSTPONED}"), POSTPONED)
        busy = [item for item in items if item[2]]
        assert not (has_workers and busy), f"{len(busy)} are in progress, such as {busy[0]}"
        open_items = {name for name, is_open, _, _ in items if is_open}
        unanswered = self._rows(f"serial IS NOT NULL OR due_at < {POSTPONED}") - open_items
        self._set_due(unanswered, PAST, "serial IS NOT NULL")
        left = unanswered | self._rows(f"serial IS NULL AND due_at < {POSTPONED}")
        assert not left, self._query(f"SELECT * FROM {self.app.table} WHERE name = %s", min(left))
        return items == self.coordinator.query(ITEMS)

    def _query(self, statement, *values):
        found = self.session.query(statement, *values)
        self.session.commit()
        return found

    def _rows(self, condition):
        return {name for (name,) in self._query(f"SELECT name FROM {self.app.table} WHERE {condition}")}

    def _set_due(self, names, due_at, condition="serial IS NULL"):
        """It locks one row at a time, so that it takes no part in a deadlock."""
        update = f"UPDATE {self.app.table} SET due_at = {due_at} WHERE kind = 'transfers' AND name = %s AND {condition}"
        for name in names:
            self._query(update, name)
