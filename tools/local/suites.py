"""Runs test suites one after another, and records the result, time and commit of each as soon as it has ended.

suites.py RECORD [--resume] SUITE ... -- COMMAND ...

The word {} in COMMAND stands for the suite. With --resume, the suites that RECORD shows as passed are not run again.
"""

import json
import subprocess
import sys
import time
from pathlib import Path
from typing import NamedTuple


class Result(NamedTuple):
    outcome: str = "not run"
    seconds: int = 0
    commit: str = ""


def describe_sources() -> str:
    """The commit, with the suffix -dirty if a tracked file differs from it."""
    words = ["git", "describe", "--always", "--dirty", "--exclude", "*"]
    return subprocess.run(words, capture_output=True, text=True, check=False).stdout.strip() or "no commit"


def run(command: list[str]) -> Result:
    commit, began = describe_sources(), time.monotonic()
    has_passed = subprocess.run(command, check=False).returncode == 0
    return Result("passed" if has_passed else "FAILED", round(time.monotonic() - began), commit)


def main(arguments: list[str]) -> int:
    record, *suites = arguments[: arguments.index("--")]
    command, path = arguments[arguments.index("--") + 1 :], Path(record)
    earlier = json.loads(path.read_text(encoding="utf-8")) if "--resume" in suites and path.exists() else {}
    results = {suite: Result(*earlier.get(suite, ())) for suite in suites if suite != "--resume"}
    try:
        for suite, result in results.items():
            path.write_text(json.dumps(results), encoding="utf-8")
            if result.outcome != "passed":
                print(f"running the suite {suite}", flush=True)
                results[suite] = Result("stopped")  # An interruption leaves this result.
                results[suite] = run([suite if word == "{}" else word for word in command])
        path.write_text(json.dumps(results), encoding="utf-8")
    except KeyboardInterrupt:
        print("interrupted; add --resume to the same command to go on with the suites that have not passed")
    width = max(map(len, results))
    for suite, (outcome, seconds, commit) in results.items():
        print(f"{suite:<{width}}  {outcome:<9}{seconds // 60:>4} min {seconds % 60:02} s  {commit}")
    return 0 if all(result.outcome == "passed" for result in results.values()) else 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
