"""Uses a run from forked and spawned processes, and prints what they saw."""

import dataclasses
import json
import multiprocessing
import os
import pickle
import sys
import time

import psycopg

import leasehold


def once(holder, effect):
    with psycopg.connect(os.environ["DATABASE"]) as connection:
        try:
            return holder.once(connection, effect)
        except leasehold.LeaseLost:
            return "lost"


def main(name):
    seen = {}
    with leasehold.Client() as client, client.worker("cleanup", print), client.run("settlement", name, ttl=6) as run:
        if not os.fork():
            while run.held:  # no renewal reaches the child
                time.sleep(0.1)
            sys.exit(0 if once(run, "forked") is True else 1)  # through every `with`, and Python's own shutdown
        seen["child"], seen["held"] = os.wait()[1], run.held
        permit = leasehold.Permit(**json.loads(json.dumps(dataclasses.asdict(run.permit))))
        with multiprocessing.get_context("spawn").Pool(1) as pool:
            seen["spawned"] = pool.starmap(once, [(permit, "forked"), (permit, "a"), (run, "a"), (run, "b")])
        seen["has_token"] = run._attempt.credentials["token"].encode() in pickle.dumps([run, permit])
        run.release()
        with client.run("settlement", name) as successor:
            seen["successor"], seen["stale"] = once(successor, "b"), once(permit, "c")
    print(json.dumps(seen))


if __name__ == "__main__":
    main(sys.argv[1])
