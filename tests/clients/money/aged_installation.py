"""An installation that has really paid one day, and whose rows are then copied to many days before it."""

import contextlib
import datetime
import functools
from pathlib import Path

from bank import Bank
from console import Console
from leasectl import YES, Leasectl
from payers import TABLES, payer_of
from processes import free_port
from shops import mysql_shop, postgresql_shop
from waiting import eventually

WHO = ("--actor", "ann", "--reason", "a test")
SETUP_FILE = "[application]\nname = shop\n[transfers]\n"
OPEN_PAYEES = ("closed", "new.held", "other")
PAGES = ("/", "/jobs", "/job?kind=settlement&job=pay", "/job?kind=settlement&job=send", "/stuck", "/leases", "/waiting")


def copy_rows(query, is_mysql, table, condition, numbers, **changes):
    """Inserts each row once for each number. `changes` has an expression for a column, in which n is that number."""
    if is_mysql:
        columns = [row[0] for row in query(f"SHOW COLUMNS FROM {table}")]
        series = f"JSON_TABLE('{list(numbers)}', '$[*]' COLUMNS (n int PATH '$')) s"
    else:
        own = f"attrelid = '{table}'::regclass AND attnum > 0 AND NOT attisdropped"
        columns = [row[0] for row in query(f"SELECT attname FROM pg_attribute WHERE {own} ORDER BY attnum")]
        series = f"generate_series({numbers.start}, {numbers.stop - 1}) n"
    values = ", ".join(changes.get(name, name) for name in columns)
    originals = f"(SELECT * FROM {table} WHERE {condition} LIMIT 100000000) t"
    query(f"INSERT INTO {table} SELECT {values} FROM {originals}, {series} ORDER BY n DESC")


class AgedInstallation(contextlib.ExitStack):
    """The job `pay` and its release `send` are daily. On the last day, transfers are refused, on hold and returned."""

    def __init__(self, place, app, client):
        super().__init__()
        self.place, self.app, self.client = place, app, client
        self.day = datetime.datetime.now(datetime.UTC).date() - datetime.timedelta(days=1)
        self.days_before = 0
        self.file = Path(place.folder, "leasehold.ini")
        self.ctl = Leasectl.of(place, app_database=app.url)

    def set_up(self):
        self.coordinator = self.place.coordinator(console=f"127.0.0.1:{free_port()}").start()
        self.file.write_text(SETUP_FILE)
        for statement in TABLES:
            self.app.query(statement.format(" CHARSET utf8mb4 COLLATE utf8mb4_bin" * self.app.is_mysql))
        for number, payee in enumerate([*OPEN_PAYEES, "paid"], 1):
            self.app.query("INSERT INTO earning VALUES (%s, %s, '70')", number, payee)
        self.ctl("apply", self.file).check(YES)
        self.forwarder = self.app.forwarder(self.place, app_setup=self.file)
        self.bank = self.enter_context(Bank())
        self.bank.fate = lambda reference: "refused" if reference.endswith("closed") else "ok"
        shop = (mysql_shop if self.app.is_mysql else postgresql_shop)(self.app.database)
        self.payer = self.enter_context(payer_of(self.client, shop, self.bank, self.place, Path(self.place.folder)))
        assert self.call_jobs() == ["finished", "finished"]
        self.payer.work("transfers", "direct")
        self.callback(self.payer.stop)
        states = "SELECT array_agg(state ORDER BY lease) FROM lease.transfers"
        eventually(lambda: self.place.database.value(states) == ["refused", "held", "sent", "sent"], 90, every=0.2)
        self._give_notice()
        eventually(lambda: self.place.database.value(states) == ["refused", "held", "returned", "sent"], 90, every=0.2)
        eventually(lambda: len(self.app.keys()) == len(OPEN_PAYEES), 90, every=0.2)
        return self

    @property
    def first_day(self):
        return self.day - datetime.timedelta(days=self.days_before)

    def call_jobs(self):
        calendar = f"day {self.first_day}"
        computed = self.payer.compute("pay", calendar, {"seal": ["payee", "amount"]})
        return [computed, self.payer.release("send", calendar, "pay", "transfers", "*")]

    def add_payees(self, count):
        """So many more were paid on the last day. Call it before `add_days`."""
        numbers, name = range(count), f"settlement/pay/{self.day}/paid"
        for table in ("lease.lease", "lease.item_serial", "lease.transfer_payment"):
            self._copy_in_coordinator(table, f"lease = '{name}'", numbers, lease="lease || n")
        for table in ("leasehold_due", "leasehold_transfer"):
            self._copy_in_app(table, "payee = 'paid'", numbers, payee="concat(payee, n)", receipt="md5(concat(n))")
        self.paid_count = count + 1
        self._set_released(f"lease = 'send/{self.day}'", self.paid_count + len(OPEN_PAYEES))

    def add_days(self, count):
        """On each, all payees were paid, and as many files were deleted. The coordinator then purges what is due."""
        numbers = range(self.days_before + 1, self.days_before + count + 1)
        self.days_before += count
        self._add_days_to_coordinator(numbers)
        earlier = f"DATE '{self.day}' - " + ("INTERVAL n DAY" if self.app.is_mysql else "n")
        changes = {name: f"replace({name}, '{self.day}', concat({earlier}))" for name in ("run", "last_position")}
        end = f"DATE '{self.day}' - " + ("INTERVAL (n - 1) DAY" if self.app.is_mysql else "(n - 1)")
        next_day = self.day + datetime.timedelta(days=1)
        changes["last_position"] = f"replace({changes['last_position']}, '{next_day}', concat({end}))"
        self._copy_in_app("leasehold_job", f"right(run, 10) = '{self.day}'", numbers, **changes)
        for table in ("leasehold_due", "leasehold_transfer"):
            paid = f"run = 'settlement/pay/{self.day}' AND left(payee, 4) = 'paid'"
            self._copy_in_app(table, paid, numbers, run=changes["run"], receipt="md5(concat(payee, ' ', n))")
        self.settle_down()

    def settle_down(self):
        """Does what the coordinator, the servers and the jobs' timers would have done by now."""
        self.place.database.query("DELETE FROM lease.purge_start; DELETE FROM lease.ended_total")
        self.keep_house()
        self.place.database.query("VACUUM ANALYZE")
        tables = "leasehold_job, leasehold_due, leasehold_transfer"
        self.app.database.query(f"ANALYZE TABLE {tables}" if self.app.is_mysql else "VACUUM ANALYZE")
        for _ in range(2):
            self.call_jobs()

    def keep_house(self):
        while self.place.database.value("SELECT pg_advisory_xact_lock(1279611205, 5); SELECT lease.housekeep()"):
            pass

    def everyday_work(self):
        """Returns what operators, timers and webhooks do all the time, as functions by their names."""
        period = f"settlement/send/{self.day}"
        commands = [
            "stuck",
            "doctor",
            f"doctor {self.file}",
            "jobs",
            "jobs settlement/send --limit 14",
            "ls",
            f"show {period}",
            f"transfer count {period}",
            "transfer count settlement/send --limit 14",
            f"transfer ls {period} --state unpaid",
            f"apply {self.file}",
        ]
        work = {
            f"leasectl {one.replace(str(self.file), 'FILE')}": functools.partial(self._run, one) for one in commands
        }
        work |= {f"the page {path}": functools.partial(self._read_page, path) for path in PAGES}
        for view in ("watched_state", "watched_leases"):
            work[f"the poll of {view}"] = functools.partial(self.place.database.query, f"TABLE lease.{view}")
        return work | {"the purge": self.keep_house, "the jobs' calls": self.call_jobs, "a return": self._give_notice}

    def _run(self, command):
        done = self.ctl(*command.split())
        assert done.code == YES or (command.startswith("doctor") and "problems:" in done.err), done

    def _read_page(self, path):
        answer = Console(self.coordinator).ask(path)
        assert answer.status == 200, answer

    def _give_notice(self):
        assert self.payer.notice("transfers", "shortened", self._receipt) is None

    @functools.cached_property
    def _receipt(self):
        query = "SELECT receipt FROM leasehold_transfer WHERE run = %s AND payee = 'other'"
        return self.app.query(query, f"settlement/pay/{self.day}")[0][0]

    def _add_days_to_coordinator(self, numbers):
        def dated(column):
            return f"replace({column}::text, '{self.day}', (date '{self.day}' - n)::text)"

        changes = {name: f"{name} - n * interval '1 day'" for name in ("since", "began_at", "ended_at", "changed_at")}
        changes |= {"lease": dated("lease"), "result": f"{dated('result')}::jsonb"}
        changes["serial"] = "serial - n * 86400000000"
        for table in ("lease.lease", "lease.period_history", "lease.period_attempt"):
            self._copy_in_coordinator(table, f"lease IN ('pay/{self.day}', 'send/{self.day}')", numbers, **changes)
        paid = f"starts_with(lease, 'settlement/pay/{self.day}/paid')"
        for table in ("lease.lease", "lease.item_serial", "lease.transfer_payment"):
            self._copy_in_coordinator(table, paid, range(numbers.start, min(numbers.stop, 410)), **changes)
        files = {"kind": "'cleanup'", "lease": "md5(lease || ' ' || n)", "payload": "NULL"}
        self._copy_in_coordinator("lease.lease", paid, numbers, **files)
        self._set_released(f"lease < 'send/{self.day}'", self.paid_count)

    def _set_released(self, condition, count):
        change = f"result = jsonb_set(result, '{{transfers,count}}', '{count}')"
        for table in ("lease.period_history", "lease.period_attempt"):
            self.place.database.query(f"UPDATE {table} SET {change} WHERE result ? 'transfers' AND {condition}")

    def _copy_in_coordinator(self, table, condition, numbers, **changes):
        copy_rows(
            self.place.database.query, False, table, condition, numbers, fence="nextval('lease.fence')", **changes
        )

    def _copy_in_app(self, table, condition, numbers, **changes):
        copy_rows(self.app.database.query, self.app.is_mysql, table, condition, numbers, **changes)
