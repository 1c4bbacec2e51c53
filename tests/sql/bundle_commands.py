"""The commands of a kind whose items are bundled."""

import itertools
import json

from rules import claim, command

KIND = "delivery"
STATES = """SELECT lease, state, attempt FROM lease.leases WHERE items IS NULL
            UNION ALL SELECT b.lease, b.state, l.attempt
            FROM lease.bundled_items b JOIN lease.leases l ON l.lease = b.bundle"""
workers = (f"w{i}" for i in itertools.count())


def opt_in(lane, size=100):
    lane.query("UPDATE lease.kind SET bundle_max = %s, backoff_base_ms = 0 WHERE kind = %s", (size, KIND))
    lane.commit()


def bulk(names, payload=None):
    return command(KIND, "request", "bulk", names=list(names), payloads=[payload] * len(names))


def take(lane, credit, at=0):
    """The grants of a new worker, each with the names of its items."""
    number = lane.last_number()
    lane.decide(claim(next(workers), credit, kind=KIND, bundles=True), at=at)
    names = dict(
        lane.query("SELECT subject, bundled_items FROM lease.timeline WHERE number > %s AND is_grant", (number,))
    )
    grants = lane.grants_after(number)
    for grant in grants:
        grant.is_bundle = names[grant.subject] is not None
        grant.names = names[grant.subject] or [grant.subject]
    return grants


def finish(grant, failed=(), retry=True):
    if not grant.is_bundle:
        return grant.fails(retry) if failed else grant.says("finish")
    groups = [{"items": [grant.names.index(name)], "reason": "no\naccess", "retry": retry} for name in failed]
    return grant.says("finish", payload=json.dumps({"failed": groups}))


def states(lane):
    rows = lane.query(STATES)
    assert len(rows) == len({row[0] for row in rows})
    return {name: (state, attempt) for name, state, attempt in rows}
