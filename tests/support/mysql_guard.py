"""A guarded MySQL schema, and the calls of a holder and an editor."""

import contextlib
import hashlib
import itertools
import json
import os
import subprocess
import uuid

import pymysql

from leasectl import YES, Leasectl
from mysql import rows_of
from waiting import eventually

# contract → share → line; contract refers to album, whose child is track.
SCHEMA = """
CREATE TABLE album (id int PRIMARY KEY, price int);
CREATE TABLE track (id int PRIMARY KEY, album_id int, plays int, FOREIGN KEY (album_id) REFERENCES album (id));
CREATE TABLE contract (id bigint PRIMARY KEY, rate decimal(5, 2), memo text, album_id int,
                       FOREIGN KEY (album_id) REFERENCES album (id));
CREATE TABLE share (id int PRIMARY KEY, contract_id bigint, payee varchar(40),
                    FOREIGN KEY (contract_id) REFERENCES contract (id) ON DELETE CASCADE);
CREATE TABLE line (id int PRIMARY KEY, share_id int, amount int,
                   FOREIGN KEY (share_id) REFERENCES share (id) ON DELETE CASCADE);
CREATE TABLE payout (id int AUTO_INCREMENT PRIMARY KEY, amount int);
INSERT INTO album VALUES (1, 10), (2, 20), (3, 30);
INSERT INTO track VALUES (1, 1, 5), (2, 2, 5);
INSERT INTO contract VALUES (1, 70, NULL, 1), (2, 70, NULL, 2), (3, 70, NULL, 1);
INSERT INTO share VALUES (1, 1, 'Ann'), (2, 2, 'Bo');
INSERT INTO line VALUES (1, 1, 100), (2, 2, 100);
"""
GUARD = ("contract", "--type", "contract", "--columns", "rate", "--child", "share", "--child", "line")
GUARD += ("--reference", "album", "--child", "track")
LEVELS = ("READ UNCOMMITTED", "READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE")
SIGNALED = 1644

_fences = itertools.count(1)


def numbers(count, first=1):
    """A table with the column n."""
    rows = f"JSON_TABLE(CONCAT('[0', REPEAT(',0', {count - 1}), ']'), '$[*]' COLUMNS (n FOR ORDINALITY))"
    return f"(SELECT j.n + {first - 1} AS n FROM {rows} j) numbers"


def leasectl_for(build, url):
    return Leasectl(os.path.join(build, "coordinator/cli/leasectl"), app_database=url)


def run_client(server, program, *words, given=""):
    """Runs `mysql` or `mysqldump`, and returns its output."""
    login = [
        "--no-defaults",
        f"--socket={server.folder}/socket",
        f"--user={server.user}",
        f"--password={server.password}",
    ]
    if program == "mysqldump" and not server.is_mariadb:  # or its own server could not load the dump
        words = ("--set-gtid-purged=OFF", *words)
    command = [server.client_program(program), *login, *words]
    done = subprocess.run(command, input=given, capture_output=True, encoding="utf-8", timeout=120, check=False)
    assert done.returncode == 0, done.stderr
    return done.stdout


def load(database, script):
    run_client(database.server, "mysql", database.name, given=script)


class Session:
    def __init__(self, connection):
        self.connection = connection

    def __call__(self, sql, *parameters):
        return rows_of(self.connection, sql, parameters or None)

    def begin(self, level="REPEATABLE READ"):
        self(f"SET TRANSACTION ISOLATION LEVEL {level}")
        self("BEGIN")
        return self

    def refusal(self, sql, *parameters):
        """The message that one of our routines raised, or None if the statement passed."""
        try:
            self(sql, *parameters)
        except pymysql.MySQLError as error:
            if error.args[0] != SIGNALED:
                raise
            return error.args[1]
        return None

    def tries(self, sql):
        """Whether the edit passes. It is rolled back."""
        self("BEGIN")
        refusal = self.refusal(sql)
        self("ROLLBACK")
        assert refusal is None or " is in use by " in refusal
        return refusal is None


class Pin:
    """One grant. Its calls return the outcome, and leave the rest in `detail`."""

    def __init__(self, session, run=None, fence=None, holder="batch-1"):
        self.session = session
        self.fence = fence or next(_fences)
        self.claim_id = str(uuid.uuid4())
        self.run = run or f"settlement/{self.fence}"
        self.holder = holder
        self.detail = None

    def call(self, routine, *arguments):
        arguments = (self.fence, self.claim_id, *arguments)
        marks = ", ".join(["%s"] * len(arguments))
        ((outcome, self.detail),) = self.session(f"CALL lease_guard.{routine}({marks})", *arguments)
        return outcome

    def open(self, ttl_ms=600_000):
        return self.call("open_pin", self.run, self.holder, ttl_ms)

    def rows(self, ids, type="contract"):
        """`ids` None: the whole table."""
        return self.call("pin_rows", type, None if ids is None else json.dumps([str(id) for id in ids]))

    def seal(self, parts=1):
        return self.call("seal_pin", parts)

    def extend(self, ttl_ms=600_000):
        return self.call("extend_pin", ttl_ms)

    def close(self):
        return self.call("close_pin")

    def take(self, ids, type="contract", ttl_ms=600_000):
        assert (self.open(ttl_ms), self.rows(ids, type)) == ("intact", "pinned"), self.detail
        assert self.seal() == "intact", self.detail
        self.digest = self.detail
        return self

    def verify(self, session, compares=True):
        """`intact`, or the cause of LE101."""
        refusal = session.refusal("CALL lease_guard.verify(%s, %s, %s)", self.fence, self.claim_id, compares)
        return refusal.split(":")[0] if refusal else "intact"


class Shop:
    """A database with leasectl and sessions. `sql` is a session in autocommit mode."""

    def __init__(self, database, build):
        self.database = database
        self.leasectl = leasectl_for(build, database.url())
        self.sessions = []
        self.sql = self.session()
        self.pins = self.session()

    def session(self, **options):
        """A lock wait that should not happen fails after two seconds."""
        self.sessions.append(Session(self.database.connect(**options)))
        self.sessions[-1]("SET innodb_lock_wait_timeout = 2")
        return self.sessions[-1]

    def guard(self, *words):
        return self.leasectl("guard", "add", *(words or GUARD), "-o", "json").check(YES).json

    def findings(self):
        return [finding["code"] for finding in self.leasectl("guard", "check", "-o", "json").json]

    def dropped_procedures(self):
        return self.sql("SHOW GLOBAL STATUS LIKE 'Com_drop_procedure'")

    def annexed(self, table):
        """The name of this database's own copy of a table of lease_guard."""
        return f"lease_guard.{table}_{hashlib.sha256(self.database.name.encode()).hexdigest()[:8]}"

    def age_terms(self, pin):
        """To this database's triggers, 3,000 seconds have passed for the pin."""
        passed = "until BETWEEN '1001-01-01' AND UTC_TIMESTAMP() + INTERVAL 3000 SECOND"
        self.sql(f"DELETE FROM {self.annexed('term')} WHERE fence = %s AND {passed}", pin.fence)

    def await_expiry(self, pin):
        live = "SELECT 1 FROM lease_guard.pinned WHERE fence = %s"
        eventually(lambda: not self.sql(live, pin.fence), 60, "the pin has expired")

    def pin(self, **options):
        return Pin(self.pins, **options)

    def close(self):
        for session in self.sessions:
            with contextlib.suppress(pymysql.Error):  # the test has closed it
                session.connection.close()
