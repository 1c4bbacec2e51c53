"""The calls of runs.py with the Python client, on one thread: BROKERS PREFIX."""

import itertools
import sys
import time

import leasehold

names = (f"python-{number}" for number in itertools.count())
with leasehold.Client(sys.argv[1], topic_prefix=sys.argv[2]) as client:
    for order in sys.stdin:
        until = time.monotonic() + int(order.split()[2]) / 1000
        for name in names:
            begun = time.monotonic()
            with client.run("settlement", name):
                granted = time.monotonic()
            print(round((granted - begun) * 1e6), round((time.monotonic() - granted) * 1e6))
            if time.monotonic() >= until:
                break
        print(flush=True)
