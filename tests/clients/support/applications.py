"""The applications in attempts/, which pay out under a lease as a script tells them.

A script is a sequence of steps, and some steps enclose others: "run(tx(once pay) throw)". Both applications know:

    run(...)  item(...)   under a run, or in the handler of an item
    tx(...)               in a transaction of the framework
    try(...)              swallows an exception
    once  once:KEY        skips the rest of its block if the effect is a duplicate
    gate  clear  pay      `pay` inserts a payout at the contract's current rate; `pay:N` numbers it
    pay_fenced:N          calls the procedure of that name with the fence, on a connection that the client does not see
    throw                 an exception
    bad_sql               a statement that fails, with its exception caught
    doom                  a row that breaks a deferred constraint, so that the commit fails
    rollback_only         marks the transaction
    cancel  expire        loses the lease and waits until the client knows. `expire` then edits the rate
    hang                  says so, and never returns
    finish  fail          ends the lease explicitly
    stop_if_changed       fails the run for good if its basis has changed
"""

import contextlib
import hashlib
import itertools
import json
import re
import sys
from pathlib import Path

from cache import cached
from downloads import downloading
from java_client import JAVA, ROOT, jdbc_url
from kafka import JVM_QUICK
from probe import Probes
from processes import run
from python_client import compiled_client
from spring_builds import payouts_classpath

SOURCES = Path(__file__).resolve().parents[1] / "attempts"
SHORT_S = 6  # the TTL of a script that loses its lease
SCHEMA = """
CREATE TABLE contract (name text PRIMARY KEY, rate int NOT NULL);
CREATE TABLE payout (id uuid PRIMARY KEY DEFAULT gen_random_uuid(), name text, part int, rate int);
CREATE TABLE doom (id int UNIQUE DEFERRABLE INITIALLY DEFERRED);
CREATE FUNCTION pay(text) RETURNS void LANGUAGE sql AS
  'INSERT INTO payout (name, rate) SELECT name, rate FROM contract WHERE name = $1';
SELECT lease.add_guard('contract', 'contract', '{rate}');
UPDATE lease.kind SET attempts_max = 1 WHERE kind = 'delivery'"""


def digest(paths):
    return hashlib.sha256(b"".join(map(Path.read_bytes, paths))).hexdigest()[:12]


def python_environment():
    def install(folder):
        run([sys.executable, "-m", "venv", folder])
        with downloading("the frameworks and drivers of the Python tests", "PyPI"):
            run([folder / "bin/pip", "install", "--quiet", "--requirement", SOURCES / "requirements.txt"])

    name = f"payouts-{sys.implementation.cache_tag}-{digest([SOURCES / 'requirements.txt'])}"
    return cached(name, install)


def python(tree=ROOT):
    return ["env", f"PYTHONPATH={compiled_client(tree)}", python_environment() / "bin/python", "-B"]


def parse(script):
    """Each step becomes a list of its name and the steps that it encloses."""
    blocks = [[]]
    for word, bracket in re.findall(r"([\w:.]+|\))(\(?)", script):
        if word == ")":
            blocks.pop()
        else:
            blocks[-1].append([word])
            if bracket:
                blocks.append(blocks[-1][-1])
    return blocks[0]


class Application(Probes):
    """`framework` is jpa or jdbc for Spring's transaction manager, or django, sqlalchemy, psycopg or psycopg2.

    Spring also takes `properties`, and as `database` the query function and JDBC URL of one that has the tables.
    """

    def __init__(self, place, framework, classpath="", boot=3, properties=None, database=None):
        super().__init__(self)  # a probe takes its command, brokers, prefix and folder from here
        self.system, self.framework, self.classpath, self.boot = place, framework, classpath, boot
        self.kafka, self.prefix, self.folder = place.kafka, place.prefix, place.folder
        self.query, self.url = database or (place.database.query, jdbc_url(place.database.conninfo))
        self.properties, self._numbers = properties or {}, itertools.count()
        if not database and place.database.value("SELECT to_regclass('payout') IS NULL"):
            self.query(SCHEMA)
        self.start()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.end()

    def command(self, _program):
        database = self.system.database.conninfo
        if self.framework not in ("jpa", "jdbc"):
            return ["env", f"DATABASE={database}", *python(), SOURCES / "payouts.py"]
        classpath = f"{payouts_classpath(self.boot)}:{self.classpath}"
        return ["env", f"DATABASE={self.url}", *JAVA, *JVM_QUICK, "-cp", classpath, "payouts.Payouts"]

    def start(self):
        self.process = self._start(self.framework, "settlement", **self.properties)

    def begin(self, name, script, **options):
        """Returns the call's number. Options: `ttl` in seconds, `afresh`, `transactional`, and `resources`."""
        if not self.query("SELECT 1 FROM contract WHERE name = %s", [name]):
            self.query("INSERT INTO contract VALUES (%s, 70)", [name])
        is_lost = re.search(r"\b(cancel|expire|hang)\b", script)
        call = {"number": next(self._numbers), "name": name, "steps": parse(script), "afresh": False}
        call |= {"transactional": False}
        call |= {"ttl": SHORT_S if is_lost else 30, "stalls": "expire" in script, "resources": [f"contract/{name}"]}
        self.process.say(json.dumps(call | options))
        return call["number"]

    def answer(self, number):
        """Has the exception's class as `error`, without the suffix Exception, and its `message`."""
        return self.process.wait_for("answer", 120, number=number)

    def call(self, name, script, **options):
        return self.answer(self.begin(name, script, **options))

    @contextlib.contextmanager
    def waiting(self, name, script, **options):
        """The block runs while a Spring script is at its step `wait`. Afterwards the yielded dict has the answer."""
        number, answer = self.begin(name, script, **options), {}
        self.process.wait_for("waits", 120, number=number)
        try:
            yield answer
        finally:
            self.process.say("go")
        answer |= self.answer(number)

    def rates(self, name):
        return [rate for (rate,) in self.query("SELECT rate FROM payout WHERE name = %s ORDER BY part, rate", [name])]

    def set_rate(self, name, rate):
        self.query("UPDATE contract SET rate = %s WHERE name = %s", [rate, name])

    def outcome(self, name, script, **options):
        """The call's error, the lease's state, and how many payouts and effect keys were committed."""
        answer = self.call(name, script, **options)
        print(answer)
        ((state,),) = self.system.database.query("SELECT state FROM lease.leases WHERE lease = %s", [name])
        keys = self.query("SELECT 1 FROM lease_gate.effect WHERE resource LIKE %s", [f"%/{name}"])
        return answer["error"], state, len(self.rates(name)), len(keys)
