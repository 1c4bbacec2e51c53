"""idle_worker.c with the Python client: BROKERS PREFIX KIND CREDIT."""

import select
import sys

import leasehold

brokers, prefix, kind, credit = sys.argv[1:]
print("ready", flush=True)
sys.stdin.readline()
with leasehold.Client(brokers, topic_prefix=prefix) as client:
    worker = client.worker(kind, lambda item: None, concurrency=4, prefetch=int(credit) - 4)
    while not select.select([sys.stdin], [], [], 0.02)[0]:
        print("finished", worker.outcomes["finished"], flush=True)
