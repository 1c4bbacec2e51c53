"""The jobs of programs/, compiled against release 0.4.0, and run with the clients of any source tree."""

import re
import subprocess
import sys
from pathlib import Path

import release
from java_client import JAVA
from kafka import JVM_QUICK
from settlers import Settler
from spring_builds import OPTIONAL, compile_java, join, libraries, starter

PROGRAMS = Path(__file__).with_name("programs")
CRASHED = "crashed"


def command_of(client, tree):
    if client == "python":
        return [sys.executable, "-B", PROGRAMS / "job.py"]
    jars = [jar for jar in libraries(3) if not OPTIONAL.search(jar.name) and not re.search("batch|jpa|hib", jar.name)]
    released = starter(release.source(release.FOURTH) / "clients/java")
    classes = compile_java("released-jobs", sorted(PROGRAMS.glob("*.java")), released + jars)
    classpath = join([classes, *starter(tree / "clients/java"), *jars])
    return [*JAVA, *JVM_QUICK, "-cp", classpath, {"java": "PlainJob", "spring": "shop.SpringJob"}[client]]


class Jobs(Settler):
    def call(self, client, period, crash_at=-1):
        """Returns the job's outcome, or CRASHED."""
        environment = self.ctl.environment | {"PYTHONPATH": f"{self.tree}/clients/python/src"}
        environment["DATABASE"] = self._jdbc_url()
        command = [*command_of(client, self.tree), period, str(crash_at)]
        done = subprocess.run(command, env=environment, capture_output=True, text=True, timeout=300, check=False)
        if done.returncode == 137:
            return CRASHED
        assert done.returncode == 0, done.stdout + done.stderr
        return re.search(r"^outcome (\w+)$", done.stdout, re.MULTILINE)[1]

    def payouts(self, client, period):
        """The contract, rate and fence of each."""
        rows = "SELECT contract_id, rate, fence FROM payout WHERE job = %s AND period = %s ORDER BY 1"
        return self.database.query(rows, (client, period))
