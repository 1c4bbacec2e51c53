"""Probe processes in one language. All speak the line protocol of tests/clients/c/worker_probe.c."""

import sys
from functools import cache
from pathlib import Path

from java_client import JAVA, classpath, jdbc_url
from kafka import JVM_QUICK
from probe import Probes
from python_client import compiled_client
from waiting import eventually

PROBES = Path(__file__).resolve().parents[1] / "probes"
LONG = 120000  # a TTL, in milliseconds, that no test waits for
SHORT = 4000


@cache
def java_probe():
    logging = ["-Dorg.slf4j.simpleLogger.defaultLogLevel=off", "-Dorg.slf4j.simpleLogger.log.leasehold=info"]
    path = f"{classpath(PROBES / 'ClientProbe.java')}:/usr/share/java/slf4j-simple.jar"
    return [*JAVA, *JVM_QUICK, *logging, "-cp", path, "ClientProbe"]


class Services(Probes):
    def __init__(self, place, language, folder):
        super().__init__(self)  # probes take their command, brokers, prefix and folder from here
        self.system, self.language = place, language
        self.kafka, self.prefix, self.folder = place.kafka, place.prefix, folder

    def command(self, c_program):
        database = self.system.database.conninfo
        if self.language == "java":
            return ["env", f"DATABASE={jdbc_url(database)}", *java_probe()]
        if self.language == "python":
            settings = [f"DATABASE={database}", f"PYTHONPATH={compiled_client()}"]
            return ["env", *settings, sys.executable, "-B", PROBES / "client_probe.py"]
        return self.system.command(c_program)


def request(place, *names, kind="cleanup", **payload):
    events = place.events()
    for name in names:
        events.send(kind, "request", name, {"payload": payload})
    events.flush()


def state_of(place, name):
    rows = place.database.query("SELECT state FROM lease.leases WHERE lease = %s", [name])
    return rows[0][0] if rows else None


def wait_for_state(place, name, state):
    eventually(lambda: state_of(place, name) == state, 60, f"{name} is {state}", every=0.1)


def result_of(place, name, outcome):
    def is_it(record):
        return (record.key.decode(), record.outcome) == (name, outcome)

    return place.reader("lease.results").wait_for(is_it).value
