"""The programs of programs/VERSION, compiled against that release, and run with the clients of any source tree."""

import contextlib
import json
import re
import subprocess
import sys
import tempfile
from pathlib import Path

import release
from applications import python_environment
from java_client import JAVA
from kafka import JVM_QUICK
from processes import Child
from python_client import compiled_client
from settlers import Settler
from shops import mysql_shop, postgresql_shop
from spring_builds import OPTIONAL, compile_java, join, libraries, starter

PROGRAMS = Path(__file__).with_name("programs")
CRASHED = "crashed"


def java_command(version, folder, main, tree, left_out):
    jars = [jar for jar in libraries(3) if not OPTIONAL.search(jar.name) and not re.search(left_out, jar.name)]
    released = starter(release.source(release.VERSIONS[version]) / "clients/java")
    classes = compile_java("released-programs", sorted((PROGRAMS / version / folder).glob("*.java")), released + jars)
    return [*JAVA, *JVM_QUICK, "-cp", join([classes, *starter(tree / "clients/java"), *jars]), main]


class Jobs(Settler):
    def call(self, client, period, crash_at=-1):
        """Calls the job of 0.4.0. Returns its outcome, or CRASHED."""
        return self._run("0.4.0", client, period, str(crash_at))

    def catch_up(self, client, first, crash_in="-"):
        """Calls the two jobs of 0.5.0. Returns their outcomes, or CRASHED."""
        return self._run("0.5.0", client, first, crash_in)

    def payouts(self, client, period, table="payout"):
        """The contract, rate and fence of each."""
        rows = f"SELECT contract_id, rate, fence FROM {table} WHERE job = %s AND period = %s ORDER BY 1"
        return self.database.query(rows, (client, period))

    def _run(self, version, client, *words):
        environment = self.ctl.environment | {"PYTHONPATH": str(compiled_client(self.tree))}
        environment["DATABASE"] = self._jdbc_url()
        if client == "python":
            command = [sys.executable, "-B", PROGRAMS / version / "job.py"]
        else:
            main = {"java": "PlainJob", "spring": "shop.SpringJob"}[client]
            command = java_command(version, "", main, self.tree, "batch|jpa|hib")
        command += words
        done = subprocess.run(command, env=environment, capture_output=True, text=True, timeout=300, check=False)
        if done.returncode == 137:
            return CRASHED
        assert done.returncode == 0, done.stdout + done.stderr
        return " ".join(re.findall(r"^outcome (\w+)$", done.stdout, re.MULTILINE))


@contextlib.contextmanager
def money_program(version, client, tree, place, app, bank, store):
    """Runs the application of that release. Yields a function that gives it a line, and returns the outcome."""
    shop = (mysql_shop if app.is_mysql else postgresql_shop)(app.database)
    environment = place.environment(app_database=app.url) | {"DATABASE": shop.jdbc_url}
    if client == "python":
        program = PROGRAMS / version / "money.py"
        command = ["env", f"PYTHONPATH={compiled_client(tree)}", sys.executable, "-B", program]
    else:
        command = java_command(version, "", "Money", tree, "batch|jpa|hib|logback")
    command, pipe = ["setpriv", "--pdeathsig", "KILL", *command, bank.url, store], subprocess.PIPE

    def call(line):
        print(line, file=process.stdin, flush=True)
        outcome = process.stdout.readline()
        assert outcome.startswith("outcome "), f"{outcome}; see {log.name}"
        return outcome.removeprefix("outcome ").strip()

    with (
        open(f"{place.folder}/{client}-{tree.name}.log", "w") as log,
        subprocess.Popen(command, env=environment, stdin=pipe, stdout=pipe, stderr=log, text=True) as process,
    ):
        try:
            yield call
        except BaseException:
            process.kill()
            raise


class Archive:
    """The application of 0.5.0 whose rows have files, in a database of its own."""

    def __init__(self, framework, app, place):
        self.framework, self.app, self.place, self.kind = framework, app, place, f"{framework}-files"
        self.store = Path(tempfile.mkdtemp(prefix=framework, dir=place.folder))

    def start(self, tree, *calls):
        shop = (mysql_shop if self.app.is_mysql else postgresql_shop)(self.app.database)
        environment = self.place.environment() | {"STORE": str(self.store), "DATABASE": shop.jdbc_url}
        if self.framework == "django":
            settings = {key.upper(): value for key, value in shop.login.items()}
            settings |= {"ENGINE": f"django.db.backends.{shop.dialect}", "NAME": shop.login["database"]}
            environment |= {"DATABASE": json.dumps(settings), "PYTHONPATH": str(compiled_client(tree))}
            command = [python_environment() / "bin/python", "-B", PROGRAMS / "0.5.0/documents.py"]
        else:
            command = java_command("0.5.0", "spring-archive", "archive.Documents", tree, "batch")
            environment["UPGRADED"] = str(tree == release.ROOT).lower()
        child = Child(self.framework, [*command, *calls], f"{self.store}-{calls[0]}.log", environment).start()
        self.app.ending.callback(child.kill)
        return child

    def call(self, tree, *calls):
        child = self.start(tree, *calls)
        assert child.wait(300) == 0, child.log_tail()

    def files(self):
        return sorted(file.name for file in self.store.iterdir() if file.is_file())
