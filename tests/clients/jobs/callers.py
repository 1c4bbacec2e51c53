"""The job of rules/calls.txt in each client, with the real coordinator or a kit, and the states that it can meet."""

import contextlib
import datetime
import json
import subprocess

from frameworks import client_of, leasehold
from java_client import JAVA
from kafka import JVM_QUICK
from spring_builds import CLIENTS, compile_java, join, kit, libraries, starter

KIND = "settlement"
ERRORS = {
    "BasisChanged": "basis-changed",
    "CheckFailed": "check-failed",
    "LeaseLost": "lease-lost",
    "LeaseError": "refused",
    "ValueError": "refused",
    "Lease": "refused",
    "ZeroDivisionError": "own",
    "Arithmetic": "own",
}
WHO = ("--actor", "ann", "--reason", "a test")


def outcome_of(name):
    return ERRORS.get(name.removesuffix("Exception"), name.lower().replace("_", "-"))


class Python:
    def __init__(self, shop, new_client):
        self.shop, self.client = shop, new_client()

    def note_edit(self, run):
        pass

    def set_clock(self, ahead_s):
        backend = leasehold._backend.current
        vars(backend).pop("now", None)
        if ahead_s:
            backend.now = lambda: datetime.datetime.now(datetime.UTC) + datetime.timedelta(seconds=ahead_s)

    def call(self, job, period, options, event, tag):
        """The period is a name, or a calendar's length, first period and perhaps zone."""

        def pay(chunk):
            cursor = chunk.connection.cursor()
            cursor.execute("SELECT count(*) FROM paid")
            done = chunk.position if event == "empty" else cursor.fetchone()[0]
            self.act(event, done, f"{job}/{chunk.period}")
            if done < 3 and event != "empty":
                cursor.execute("INSERT INTO paid VALUES (%s, %s)", [chunk.period, tag])
            return leasehold.DONE if done >= 3 else 1 if (event, done) == ("recur", 2) else done + 1

        declared = {
            "discard": {"discard": lambda chunk: chunk.connection.cursor().execute("DELETE FROM paid")},
            "output": {"output": "paid.period"},
            "version": {"version": 1},
            "newer": {"version": 2},
            "unready": {"ready": lambda _: False},
            "one": {"ready": lambda chunk: chunk.period == first},
            "after": {"after": "never"},
            "refuted": {"check": lambda _: False},
            "keep": {"keep": "paid WHERE tag = 'kept'"},
            "dated": {"watch": lambda period: f"SELECT total FROM sales /* {period} */"},
            "slow": {"watch": lambda period: f"SELECT total + read_slowly() FROM sales /* {period} */"},
            "guarded": {"reads": "contract/*"},
        }
        declared["rates"] = {"watch": [declared["slow"]["watch"], "SELECT price FROM album"]}
        more = {key: value for option in options for key, value in declared[option].items()}
        if " " in period:
            every, first, zone = [*period.split(), "UTC"][:3]
            period = leasehold.Calendar(every, first=first, zone=zone, catch_up=100_000)
        more = {"reads": [], "watch": "SELECT total FROM sales", "database": self.shop.connect} | more
        try:
            return outcome_of(self.client.settle(job, period, pay, **more).name)
        except (leasehold.LeaseError, ValueError, ZeroDivisionError) as error:
            print(repr(error))
            return outcome_of(type(error).__name__)

    def act(self, event, done, run):
        match event, done:
            case "throw", 1:
                raise ZeroDivisionError
            case "stop", 1:
                self.client._calls.stop()
            case "cancel", 3:
                self.client.cancel(KIND, run)
            case "edit", 3:
                self.shop.query("UPDATE sales SET total = total + 1")
                self.note_edit(run)

    def lease(self, run, state):
        """Brings the lease to a state that a client's own commands can reach."""
        started = self.client.run(KIND, run)
        if state == "finished":
            started.finish()
        elif state == "failed":
            started.fail("no", retry=False)
        elif state != "held":
            started.release()
        if state == "cancelled":
            self.client.cancel(KIND, run)


class Java:
    """CallsProbe.java has the same methods."""

    def __init__(self, shop, stack, environment, log, mode):
        classpath = starter() + kit() + libraries(3)
        classpath.insert(0, compile_java("calls", [CLIENTS / "probes/CallsProbe.java"], classpath))
        command = ["setpriv", "--pdeathsig", "KILL", *JAVA, *JVM_QUICK, "-cp", join(classpath), "leasehold.CallsProbe"]
        self.log, pipe = stack.enter_context(log.open("w")), subprocess.PIPE
        self.process = subprocess.Popen(
            [*command, mode, shop.jdbc_url], env=environment, stdin=pipe, stdout=pipe, stderr=self.log, text=True
        )
        stack.enter_context(self.process)
        stack.callback(self.process.kill)

    def ask(self, *words):
        print(json.dumps(words), file=self.process.stdin, flush=True)
        for line in self.process.stdout:
            if line.startswith("answer "):
                return json.loads(line.removeprefix("answer "))
            print(line, end="")
        raise AssertionError(f"the probe has ended; see {self.log.name}")

    def call(self, job, period, options, event, tag):
        return outcome_of(self.ask("call", job, period, " ".join(options), event, tag))

    def lease(self, run, state):
        self.ask("lease", run, state)

    def set_clock(self, ahead_s):
        self.ask("clock", str(ahead_s))


class Table:
    """The record, in a table of the shop."""

    table, prefix = "leasehold_job", ""

    def move(self, source, target, state, basis):
        """Gives the record of one run to another. A state or a basis that is not None replaces its own."""
        key = f"{self.prefix}{KIND}/{target}"
        self.shop.query(f"UPDATE {self.table} SET run = '{key}' WHERE run = '{self.prefix}{KIND}/{source}'")
        for column, value in {"state": state, "basis": basis}.items():
            if value:
                self.shop.query(f"UPDATE {self.table} SET {column} = '{value}' WHERE run = '{key}' AND part = ''")

    def record(self, run):
        rows = self.shop.query(f"SELECT state FROM {self.table} WHERE run = '{self.prefix}{KIND}/{run}' AND part = ''")
        return rows[0][0] if rows else None


class Coordinator(Table):
    """What an operator does and sees."""

    def __init__(self, shop, place, client):
        self.shop, self.place = shop, place
        self.call, self.lease, self.set_clock = client.call, client.lease, client.set_clock

    def close(self, run):
        self.place.ctl("close", f"{KIND}/{run}", "--paid-elsewhere", *WHO)

    @contextlib.contextmanager
    def paused(self):
        self.place.ctl("pause", KIND, *WHO)
        try:
            yield
        finally:
            self.place.ctl("resume", KIND, *WHO)

    def leave_over(self, run):
        ages = "own_table = 'leasehold_job'::regclass::oid::bigint, newest_table = 0"
        self.shop.query(f"UPDATE leasehold_job SET {ages} WHERE run = '{KIND}/{run}' AND part = ''")

    def observe(self, run):
        """The lease's state and code, and the code of the report."""
        query = self.place.database.query
        lease = query("SELECT state::text, (health).code FROM lease.lease WHERE lease = %s", [run]) or [(None, None)]
        report = query("SELECT code FROM lease.period_report WHERE lease IN (%s, %s)", [run, run.partition("/")[0]])
        return [*lease[0], " ".join(code for (code,) in report) or None]


class PythonKit(Python, Table):
    table = "leasehold_test_job"

    def __init__(self, shop, stack):
        self.kit = stack.enter_context(leasehold.testing.Kit())
        super().__init__(shop, lambda: self.kit.client)
        self.prefix = leasehold._backend.current.job_prefix

    def note_edit(self, run):
        self.kit.change_basis(KIND, run)

    def close(self, run):
        self.kit.close_period(KIND, run)

    def observe(self, run):
        lease, report = self.kit.lease(KIND, run), self.kit._coordinator.reports.get((KIND, run))
        return [lease and lease.state, lease and lease._code, report and report.code]


class JavaKit(Java):
    def move(self, source, target, state, basis):
        self.ask("move", source, target, state, basis)

    def record(self, run):
        return self.ask("record", run)

    def close(self, run):
        self.ask("close", run)

    def observe(self, run):
        return self.ask("observe", run)


@contextlib.contextmanager
def caller_of(name, shop, place, log):
    with contextlib.ExitStack() as stack:
        if name == "python":
            yield Coordinator(shop, place, Python(shop, lambda: stack.enter_context(client_of(place))))
        elif name == "java":
            yield Coordinator(shop, place, Java(shop, stack, place.environment(), log, "real"))
        else:
            yield PythonKit(shop, stack) if name == "python-kit" else JavaKit(shop, stack, {}, log, "kit")
