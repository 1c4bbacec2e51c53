"""What the tests of Python's jobs expect, and how they look."""

import pytest

from leasectl import Leasectl, all_problems
from royalties import CONTRACTS

ALL_AT_70, ALL_AT_60 = (CONTRACTS, CONTRACTS, {70}), (CONTRACTS, CONTRACTS, {60})
WATCH = "SELECT total FROM sales"
# For each server, this query finds a session that waits for a lock.
WAITING = {
    "mysql": "SELECT 1 FROM information_schema.processlist WHERE info LIKE 'ALTER%' AND state LIKE 'Waiting%'",
    "postgresql": "SELECT 1 FROM pg_locks WHERE NOT granted",
}


def only(stack, *kinds):
    if type(stack).__name__ not in kinds:
        pytest.skip("the other stacks cannot do that")


def stuck(place, job):
    return " ".join(str(row) for row in all_problems(Leasectl.of(place)) if job.name in row["subject"])
