"""Runs over a shop's rows through Python, Java and `leasectl run`, with one interface.

    with holder.run(name, resources, chance) as run:     # has `fence`, and is finished when the block ends
        with run.transaction() as execute:
            execute(statement)

`chance` picks among the client's kinds of transaction. A run waits up to `wait` seconds for its rows. One that `stalls`
has a TTL of a second and is not renewed.
"""

import contextlib
import functools
import json
import signal
import socket
import subprocess
from types import SimpleNamespace

from frameworks import leasehold, stack_of
from java_client import JAVA
from kafka import JVM_QUICK
from leasectl import DATA, TEMPORARY, Leasectl
from probe import Probe
from shops import run_on
from spring_builds import payouts_classpath

LOST = 76


class StoppedError(Exception):
    """The client or the database stopped the run. `cause` is a refusal's outcome, `deadlock`, or an error's name."""

    def __init__(self, cause, message):
        super().__init__(f"{cause}: {message}")
        self.cause = cause


@contextlib.contextmanager
def translating_errors():
    try:
        yield
    except leasehold.LeaseError as error:
        raise StoppedError(getattr(error, "outcome", None) or type(error).__name__, error) from error
    except Exception as error:
        state = leasehold._db.sql.sqlstate(error)
        if state == "40P01" or leasehold._db.sql.has_rolled_back(error):
            raise StoppedError("deadlock", error) from error
        raise


class PythonHolder:
    def __init__(self, client, shop):
        self.client, self.shop = client, shop

    @contextlib.contextmanager
    def run(self, name, resources, chance, wait=0, stalls=False):
        terms = {"wait": wait, "require_guarded": True} | ({"ttl": 1, "timeout": 0.001} if stalls else {})
        with (
            stack_of(self.shop, chance.choice(["django", "sqlalchemy", "driver"])) as stack,
            translating_errors(),
            self.client.run("settlement", name, resources, database=stack.database, **terms) as run,
        ):
            yield SimpleNamespace(fence=run.fence, transaction=functools.partial(self._transaction, stack, run))

    @contextlib.contextmanager
    def _transaction(self, stack, run):
        with stack.transaction(run):
            yield stack.execute


class JavaHolder:
    """attempts/Holder.java, a Spring Boot application with the starter."""

    def __init__(self, place, shop):
        java = [*JAVA, "-Xmx1g", *JVM_QUICK, "-cp", payouts_classpath(3), "payouts.Holder"]
        command = ["env", f"DATABASE={shop.jdbc_url}", *java]
        setting = SimpleNamespace(kafka=place.kafka, prefix=place.prefix, command=lambda _: command)
        self.process = Probe(setting, f"{place.folder}/holder-{shop.login['database']}.log", "run", "settlement")
        self.address = ("127.0.0.1", self.process.wait_for("started")["port"])

    def close(self):
        self.process.kill()

    @contextlib.contextmanager
    def run(self, name, resources, chance, wait=0, stalls=False):
        with socket.create_connection(self.address, 900) as link, link.makefile(encoding="utf-8") as answers:

            def ask(line):
                link.sendall(f"{line}\n".encode())
                answer = json.loads(answers.readline())
                if "error" in answer:
                    assert answer["cause"], answer["error"]
                    raise StoppedError(answer["cause"], answer["error"])
                return answer

            fence = ask(json.dumps({"name": name, "resources": resources, "wait": wait, "stalls": stalls}))["fence"]
            yield SimpleNamespace(fence=fence, transaction=functools.partial(self._transaction, ask, chance))
            ask("finish")

    @contextlib.contextmanager
    def _transaction(self, ask, chance):
        ask(chance.choice(["spring", "plain"]))
        yield lambda statement: list(map(tuple, ask(statement)["rows"]))
        ask("commit")


class ScriptHolder:
    """The command prints its LEASEHOLD_VERIFY and waits, and the test makes its transactions as scripts.md says.

    So they go on after leasectl has stopped the command, like those of a process that it cannot signal.
    """

    COMMAND = ("sh", "-c", 'echo "$LEASEHOLD_FENCE ${LEASEHOLD_VERIFY:?}"; read -r _')

    def __init__(self, place, shop):
        self.ctl, self.shop = Leasectl.of(place, app_database=shop.url), shop

    @contextlib.contextmanager
    def run(self, name, resources, _chance=None, wait=0, stalls=False, options=()):
        words = [self.ctl.program, "run", f"settlement/{name}", "--once", "--require-guarded", f"--line={wait}s"]
        words += [f"--resource={one}" for one in resources] + ["--ttl=1s"] * stalls + list(options)
        pipes = dict.fromkeys(["stdin", "stdout", "stderr"], subprocess.PIPE)
        with subprocess.Popen([*words, "--", *self.COMMAND], env=self.ctl.environment, text=True, **pipes) as process:
            fence, _, verify = process.stdout.readline().partition(" ")
            if not fence:
                raise self._error_of(process, process.communicate(timeout=120)[1])
            if stalls:
                process.send_signal(signal.SIGSTOP)
            line = ""  # the command fails without one
            try:
                yield SimpleNamespace(fence=int(fence), transaction=functools.partial(self._transaction, verify))
                line = "\n"
            finally:
                process.send_signal(signal.SIGCONT)
                _, message = process.communicate(line, 120)
            if process.returncode:
                raise self._error_of(process, message)

    @staticmethod
    def _error_of(process, message):
        causes = {DATA: "unknown" if "no such row" in message else "BasisChanged", TEMPORARY: "held", LOST: "LeaseLost"}
        assert process.returncode in causes, (process.returncode, message)
        return StoppedError(causes[process.returncode], message)

    @contextlib.contextmanager
    def _transaction(self, verify):
        with contextlib.closing(self.shop.connect()) as connection, translating_errors():
            run_on(connection, "BEGIN")
            self._verify(connection, verify)
            yield functools.partial(run_on, connection)
            if self.shop.dialect == "mysql":
                self._verify(connection, verify)
            run_on(connection, "COMMIT")

    @staticmethod
    def _verify(connection, statement):
        try:
            run_on(connection, statement)
        except connection.Error as error:
            if leasehold._db.sql.sqlstate(error) != "LE101":
                raise
            message = leasehold._db.sql.message_of(error)
            raise StoppedError("BasisChanged" if message.startswith("changed") else "LeaseLost", message) from error
