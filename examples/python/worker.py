#!/usr/bin/env python3
"""A pool worker. It drains on SIGTERM and prints how many items the coordinator accepted as finished."""
import argparse
import time

import leasehold


def work(item):
    """Returns the item's result, or raises to fail the attempt."""
    time.sleep(0.03)
    item.check()
    return {"by": "python"}


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--kind", default="cleanup")
    parser.add_argument("--threads", type=int, default=4)
    parser.add_argument("--ttl", type=float, default=10, metavar="SECONDS")
    parser.add_argument("--until-idle", type=float, metavar="SECONDS", help="exit after this long without a grant")
    options = parser.parse_args()
    worker = leasehold.Client().worker(options.kind, work, concurrency=options.threads, ttl=options.ttl)
    worker.serve(until_idle=options.until_idle)
    print(f"{worker.holder}: {worker.outcomes['finished']} finished")


if __name__ == "__main__":
    main()
