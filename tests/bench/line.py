"""What it costs a start to wait in line: how long after somebody else's finish its grant arrives.

A pool item that is given back is the measure of it: the same transaction gives it to a worker who asked before.
"""
import statistics
import time

from stage import Stage

HOUR_MS = 3600000


class Turns(Stage):
    """Somebody holds what somebody else waits for, and lets go: milliseconds from that message to the successor's grant."""

    def _ms_to_grant(self, lease, kind, command, subject, data):
        sent = time.time()
        self.events.send(kind, command, subject, data)
        grant = self.grants.wait_for(lambda record: record.value["lease"] == lease and record.value["holder"] == "next")
        self.grants.forget()
        return (grant.arrived - sent) * 1000

    def in_line(self, number):
        first, second, wanted = f"first-{number}", f"second-{number}", {"resources": [f"record/{number}"]}
        fence = self.ask("settlement", "start", first, dict(wanted, holder="first"))["fence"]
        waits = self.ask("settlement", "start", second, dict(wanted, holder="next", refresh=1, wait_ms=HOUR_MS))
        assert waits["outcome"] == "waiting", waits
        return self._ms_to_grant(second, "settlement", "finish", first, self.as_holder(self.grant(fence)))

    def by_demand(self, number):
        item = f"item-{number}"
        self.ask("cleanup", "request", item, {})
        self.ask("cleanup", "claim", f"first-{number}", {"credit_total": 1, "refresh": 1, "ttl_ms": HOUR_MS})
        held = self.grants.wait_for(lambda record: record.value["lease"] == item).value
        waits = self.ask("cleanup", "claim", "next", {"credit_total": number, "refresh": number, "wait_ms": HOUR_MS})
        assert waits["outcome"] == "waiting", waits
        return self._ms_to_grant(item, "cleanup", "release", item, self.as_holder(held))


def line(bench):
    place = bench.place()
    turns = Turns(place)
    in_line, by_demand = [], []
    for number in range(1, bench.sizes.turns + 1):
        in_line.append(turns.in_line(number))
        by_demand.append(turns.by_demand(number))
    turns.coordinator.stop()
    place.close()
    waited, matched = statistics.median(in_line), statistics.median(by_demand)
    yield "line_vs_demand", waited / matched, f"{waited:.1f} ms against {matched:.1f} ms"
