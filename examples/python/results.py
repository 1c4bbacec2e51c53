#!/usr/bin/env python3
"""Prints each result once, except those of a stale fence."""
import argparse

import leasehold


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--until-idle", type=float, metavar="SECONDS", help="exit after this long without a result")
    options = parser.parse_args()
    finished = 0
    with leasehold.Client().results() as results:
        while result := results.poll(options.until_idle):
            print(result.number, result.outcome, f"{result.kind}/{result.name}", "fence", result.fence or "-", flush=True)
            finished += result.outcome == "finished"
    print(f"{finished} finished")


if __name__ == "__main__":
    main()
