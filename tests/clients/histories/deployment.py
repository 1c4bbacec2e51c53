"""The real parts that a month runs on: a coordinator, a forwarder, leasectl, and an application with its database."""

import contextlib
import json
import secrets
import subprocess
from pathlib import Path

import release
from applications import python
from harness import Place
from java_client import JAVA
from kafka import JVM_QUICK
from leasectl import NO, YES, Leasectl, small_topics
from shops import mysql_shop, postgresql_shop
from spring_builds import compile_java, join, libraries, starter
from waits import Waits

HERE = Path(__file__).resolve().parent
WHO = ("--actor", "ann", "--reason", "a history")
# With a brake, one payee's faults would change the history of another.
SETUP_FILE = "[application]\nname = shop\n[transfers]\nbrake_after = 0\n"
ADDED_TABLES = "leasehold_approval, leasehold_account, leasehold_entry, leasehold_statement"
TABLES = [
    "CREATE TABLE earning (payee varchar(20), currency char(3), amount int)",
    "CREATE TABLE payout (period char(7), payee varchar(20), currency char(3), amount int, is_paid boolean, "
    "PRIMARY KEY (payee, currency))",
    "CREATE TABLE ledger (account varchar(30), amount int, receipt varchar(30))",
]


class Deployment(contextlib.ExitStack):
    """It has a worker only during `work`. `servers` are those that a Place needs."""

    def __init__(self, servers, folder, app, client, bank):
        super().__init__()
        self.servers, self.folder, self.app, self.client, self.bank = servers, folder, app, client, bank
        self.is_released = False
        """Whether all programs are those of the latest release."""

    def set_up(self, is_released):
        self.is_released = is_released
        (self.folder / "leasehold.ini").write_text(SETUP_FILE)
        for statement in TABLES:
            self.app.query(statement)
        self._install()
        self._start()

    def operate(self, *words):
        return self.ctl(*words, *WHO)

    def call(self, *words):
        """Calls a function of the application."""
        print(json.dumps(words), file=self.host.stdin, flush=True)
        answer = self.host.stdout.readline()
        assert answer.startswith("answer "), (self.folder / "host.log").read_text()[-3000:]
        return json.loads(answer.removeprefix("answer "))

    def work(self, faults):
        """Gives each transfer that waits its next attempt. If the application is killed, it is started again."""
        self.waits.skip_delays()
        self.call("start_worker", faults)
        self.waits.until_rest(has_workers=lambda: self.host.poll() is None)
        if self.host.poll() is None:
            self.call("stop_worker")
        else:
            self._start_host()
            self.waits.expire_grants()

    def recheck(self, faults):
        """A worker asks `hold` about the resting transfers, without a grant. The bank is unavailable meanwhile."""
        self.waits.bring_holds_near()
        self.call("start_rechecks", faults)
        self.waits.until_rechecked()
        self.waits.until_rest(has_workers=lambda: True)
        self.call("stop_worker")

    def restart_coordinator(self):
        self.coordinator.kill()
        self.coordinator.start()

    def restore(self, dump):
        """A dump from before the upgrade does not drop the tables that it lacks, and a restored database has none."""
        self.forwarder.kill()
        self.app.query(f"DROP TABLE IF EXISTS {self.waits.decisions}, {ADDED_TABLES}")
        if not self.app.is_mysql:
            self.app.query("DROP SCHEMA lease_outbox CASCADE")
        self.app.load(dump)
        self.waits.skip_silence_of_forwarder()

    def back_up_coordinator(self):
        assert self.coordinator.stop()
        self._copy_database(self.place.database.name, self._backup_name())
        self.coordinator.start()

    def restore_coordinator(self):
        assert self.coordinator.stop()
        self._copy_database(self._backup_name(), self.place.database.name)

    def fail_over(self):
        """The promoted standby lacks the commits since the backup, and the coordinator notices that by itself."""
        self.restore_coordinator()
        self.ctl("migrate").check(YES)
        self.place.database.query("UPDATE lease.identity SET timeline = timeline - 1")
        self.coordinator.start()
        self.place.wait_idle()
        self.waits.expire_grants()

    def install_anew(self):
        self._stop()
        self.close()
        self._install()
        self.waits.skip_silence_of_installation()
        self._start_host()

    def recover(self, *options):
        """Returns what `leasectl recover` has printed. It fails unless that is done, or says what to do."""
        done = self.operate("recover", self.folder / "leasehold.ini", *options)
        assert done.code == (NO if "to do: " in done.err else YES), done
        return done.err

    def start_coordinator(self):
        self.coordinator.start()
        self.place.wait_idle()
        self.waits.expire_grants()
        self.waits.skip_silence_of_forwarder()

    def start_forwarder(self):
        self.forwarder.kill()
        self._start_forwarder()

    def _backup_name(self):
        return f"{self.place.database.name}_backup"

    def _copy_database(self, source, target):
        server = self.place.database.server
        server.query("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = %s", (source,))
        server.query(f"DROP DATABASE IF EXISTS {target} WITH (FORCE)")
        server.query(f"CREATE DATABASE {target} TEMPLATE {source}")

    def upgrade(self):
        self._stop()
        assert self.coordinator.stop()
        self.is_released = False
        self._deploy()
        self._start()

    def _install(self):
        self.place = self.enter_context(contextlib.closing(Place(*self.servers, self.folder / secrets.token_hex(3))))
        self.callback(self.place.database.server.query, f"DROP DATABASE IF EXISTS {self._backup_name()}")
        if not self.is_released:
            self.place.copy_schema()
        small_topics(self.place, 1)
        self._deploy()
        self.waits = Waits(self.place.database, self.app)

    def _deploy(self):
        self.programs = release.view_of(self.place, release.LATEST) if self.is_released else self.place
        self.ctl = Leasectl.of(self.programs, app_database=self.app.url)
        self.ctl("migrate").check(YES)
        self.coordinator = self.programs.coordinator().start()
        applied = self.ctl("apply", self.folder / "leasehold.ini")
        assert applied.code in (YES, NO), applied  # It also reports a database that is not adopted.

    def _start(self):
        self._start_host()
        self._start_forwarder()

    def _stop(self):
        self.host.kill()
        self.forwarder.kill()

    def _start_forwarder(self):
        self.forwarder = self.app.forwarder(self.programs, app_setup=self.folder / "leasehold.ini")
        self.callback(self.forwarder.kill)
        self.waits.until_forwarded()

    def _start_host(self):
        command = ["setpriv", "--pdeathsig", "KILL", *self._host_command()]
        log, pipe = self.enter_context((self.folder / "host.log").open("a")), subprocess.PIPE
        host = subprocess.Popen(command, env=self.ctl.environment, stdin=pipe, stdout=pipe, stderr=log, text=True)
        self.host = self.enter_context(host)
        self.callback(host.kill)

    def _host_command(self):
        tree = release.source(release.LATEST) if self.is_released else release.ROOT
        shop = (mysql_shop if self.app.is_mysql else postgresql_shop)(self.app.database)
        if self.client == "java":
            classes = compile_java("histories", [HERE / "HistoryHost.java"], starter() + libraries(3))
            classpath = join([classes, *starter(tree / "clients/java"), *libraries(3), HERE])
            return [*JAVA, *JVM_QUICK, "-cp", classpath, "histories.HistoryHost", shop.jdbc_url, self.bank.url]
        settings = {key.upper(): value for key, value in shop.login.items()}
        settings |= {"ENGINE": f"django.db.backends.{shop.dialect}", "NAME": shop.login["database"]}
        return [*python(tree), HERE / "history_host.py", json.dumps(settings), self.bank.url]
