"""The Python counterpart of tests/clients/c/worker_probe.c, with more commands. ClientProbe.java mirrors it."""

import contextlib
import json
import logging
import os
import sys
import time

import psycopg2

import leasehold

SIDE, KIND = sys.argv[1:3]
SETTINGS = dict(word.split("=", 1) for word in sys.argv[3:])
FIRST_TRIES = {}


def say(what, lease=None, **fields):
    if lease:
        fields |= {"lease": lease.name, "fence": lease.fence, "attempt": lease.attempt, "mine": lease.held}
    write(json.dumps({"what": what, "at": time.monotonic(), **fields}).encode() + b"\n")


def write(line):
    os.write(1, line)


def seconds(setting, default):
    return int(SETTINGS.get(setting, default)) / 1000


def keep_working(lease, ms):
    until = time.monotonic() + ms / 1000
    while (looked := time.monotonic()) < until and lease.held:
        say("effect", lease, looked=looked)
        time.sleep(0.01)


def work(item):
    say("begin", item, payload=item.payload)
    match item.payload.get("mode"), item.attempt:
        case "slow", _:
            keep_working(item, item.payload["ms"])
        case "stubborn", _:
            keep_working(item, item.payload["ms"])
            item.finish()
        case "checking", _:
            keep_working(item, item.payload["ms"])
            item.check()
        case "stuck", 1:
            time.sleep(item.payload["ms"] / 1000)
        case "fail", 1:
            raise OSError("the disk\nis full\0\ud800" + "가" * 100000)
        case "poison", _:
            item.fail("never", retry=False)
        case "declined", _:
            with psycopg2.connect(os.environ["DATABASE"]) as connection:
                say("once", item, new=item.once(connection, "pay"))
                if item.attempt == 1:
                    item.fail("declined")
        case "later", _:
            with psycopg2.connect(os.environ["DATABASE"]) as connection:
                say("once", item, new=item.once(connection, "pay"))
                if is_first_try(item):
                    item.later(item.payload["ms"] / 1000)
        case "result", _:
            return {"rows": 12, "names": ["a", "b"]}
        case "large", _:
            return {"text": "x" * item.payload["bytes"]}


def is_first_try(item):
    return FIRST_TRIES.setdefault(item.name, item) is item


def put_off(batch, item):
    item.fail("forgotten", retry=False)
    with contextlib.suppress(*[Exception] * item.name.endswith("caught-busy")):
        batch.later(0.2)


def work_on_batch(batch):
    for item in batch.items:
        if item.name.endswith(("0", "5")) and is_first_try(item):
            item.fail(item.name + "가" * 1000, retry=item.name.endswith("00"))
        if item.name.endswith("busy") and is_first_try(item):
            return put_off(batch, item)
        if item.name.endswith("lazy") and is_first_try(item):
            return (one for one in batch.items)
    with psycopg2.connect(os.environ["DATABASE"]) as connection:
        new = batch.once(connection, "sweep")
        for item in new:
            if item.name.endswith("late") and is_first_try(item):
                item.fail("declined")
    return say("batch", size=len(batch.items), written=[item.name for item in new])


class Probe:
    def __init__(self):
        kafka = {key: value for key, value in SETTINGS.items() if "." in key}
        self.client = leasehold.Client(name="probe", kafka=kafka, answer_timeout=seconds("answer_timeout_ms", 60000))
        self.terms = {"ttl": seconds("ttl_ms", 30000), "timeout": seconds("timeout_ms", 600000)}
        self.terms["on_lost"] = lambda lease: say("lost", lease)
        self.positions = {}
        if SIDE == "pool":
            threads = int(SETTINGS.get("concurrency", 4))
            options = {"concurrency": threads, "prefetch": int(SETTINGS.get("credit", threads)) - threads, **self.terms}
            options["on_settled"] = lambda item, outcome: say("settled", item, outcome=outcome)
            if "batches" in SETTINGS:
                self.worker = self.client.batch_worker(KIND, work_on_batch, **options)
            else:
                self.worker = self.client.worker(KIND, work, **options)
        say("started", holder=(self.worker if SIDE == "pool" else self.client).holder)

    def start(self, name, resources=(), **options):
        if "transactional" in SETTINGS:
            options["transactional"] = True
        self.run = run = self.client.run(KIND, name, resources, **self.terms, **options)
        return {"fence": run.fence, "unguarded": sorted(run.unguarded), "generation": run.generation, "step": run.step}

    def obey(self, words):
        match words:
            case "start", name, _, *resources:
                return self.start(name, resources)
            case "patient", name, ms, *resources:
                return self.start(name, resources, wait=int(ms) / 1000)
            case "many", name, _, type, count:
                return self.start(name, (f"{type}/{number}" for number in range(int(count))))
            case "again", name, ms:
                return self.start(name, again=True, min_hold=int(ms) / 1000 or None)
            case "resume", name, _:
                return self.start(name, again=True, resume=True)
            case ["throw"]:
                with self.run:
                    raise ValueError("thrown")
            case "guarded", name, _, *resources:
                return self.start(name, resources, require_guarded=True)
            case "block", name, ms, ending:
                with self.client.run(KIND, name, **self.terms) as run:
                    keep_working(run, int(ms))
                    if ending == "raise":
                        raise ValueError("first line\nsecond line")
            case "advance", step, _:
                self.run.advance(step)
            case "finish", _:
                self.run.finish({"rows": 3})
            case "release", _:
                self.run.release()
            case "request", kind, name, *again:
                self.client.request(kind, name, {"to": "민수"}, again=bool(again))
            case "bulk", kind, name, count:
                names = (f"{name}-{number}" for number in range(int(count)))
                return {"refused": self.client.request_many(kind, names)}
            case "items", kind, items:
                return {"refused": self.client.request_many(kind, json.loads(items))}
            case "cancel", kind, name:
                self.client.cancel(kind, name, "not\nneeded")
            case ("enqueue" | "once") as action, name, ending:
                return self.transact(action, name, ending)
            case "results", count:
                with self.client.results(self.positions) as results:
                    numbers = [results.poll(60).number for _ in range(int(count))]
                    self.positions = json.loads(json.dumps(results.positions))
                return {"numbers": numbers}
            case ["serve"]:
                self.worker.serve()
            case "stop", ms:
                self.worker.close(int(ms) / 1000)
                say("stopped", outcomes=self.worker.outcomes)
            case _:
                raise SystemExit(f"unknown command {words}")

    def transact(self, action, name, ending):
        with psycopg2.connect(os.environ["DATABASE"]) as connection:
            connection.autocommit = ending == "autocommit"
            is_new = action == "once" and self.run.once(connection, name)
            if action == "enqueue":
                leasehold.enqueue(connection, "cleanup", name, {"to": "민수"})
            if ending == "rollback":
                connection.rollback()
        return {"new": is_new}


def describe(error):
    fields = {"error": type(error).__name__, "message": str(error), "outcome": getattr(error, "outcome", None)}
    if isinstance(error, leasehold.Held):
        fields["held_by"] = {"holder": error.holder, "resource": error.resource, "until": str(error.until)}
    return fields | {"changes": getattr(error, "changes", None)}


def serve(lines):
    probe = Probe()
    with probe.client:
        for line in lines:
            if line == "end\n":
                break
            try:
                say("answer", status="accepted", **probe.obey(line.split()) or {})
            except (leasehold.LeaseError, ValueError) as error:
                say("answer", status="refused", **describe(error))


if __name__ == "__main__":
    logging.basicConfig(level=logging.INFO)
    serve(sys.stdin)
