"""Speed limits of test scenarios. A test run only prints them; `./dev bench limits` enforces them."""

import os


def at_most(what: str, measured: float, limit: float) -> None:
    line = f"speed: {what}: {measured:.3f} (limit {limit:.3f})"
    print(line)
    if os.environ.get("BENCH_LIMITS"):
        assert measured <= limit, line
