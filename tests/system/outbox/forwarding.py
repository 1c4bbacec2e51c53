"""What the tests of forwarders share."""

import shlex
import sys

from rules import ROOT

sys.path.insert(0, f"{ROOT}/clients/python/src")
import leasehold

__all__ = ["WHO", "leasehold", "record", "stuck"]

WHO = ("--actor", "ann", "--reason", "a test")


def record(client, kind):
    done = []
    client.batch_worker(kind, lambda batch: done.extend((item.name, item.payload) for item in batch.items))
    return done


def stuck(place, app):
    """The outbox's problems. Each suggested command is pasted, and must change no row."""
    rows, before = place.ctl_json("stuck", app_database=app.url), app.keys()
    rows = [row for row in rows if "count" not in row]  # the coordinator's own, which include those of earlier tests
    found = {row["problem"]: row for row in rows if "outbox" in row["problem"] + row["subject"]}
    for row in found.values():
        if row["command"].startswith("leasectl"):
            place.ctl(*shlex.split(row["command"])[1:], ok=(0, 1), app_database=app.url)
        else:
            row["listed"] = app.query(row["command"])
    assert app.keys() == before
    return found
