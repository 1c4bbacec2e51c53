"""A job that copies `earning` to `payout`, its release, and a bank, in the kit. Payroll.java is the same in Java."""

import contextlib
import datetime
import functools
import json

import leasehold
import leasehold.testing
from leasehold._db import sql

KIND, JUNE = "settlement", "2026-06"
COLUMNS = "payee varchar(40) {}, amount decimal(12, 2), fee decimal(12, 2), currency varchar(9), note varchar(9)"
TABLES = {
    "earning": f"id int, {COLUMNS}",
    "payout": f"period varchar(9), {COLUMNS}",
    "advance": "payee varchar(40) {}, amount int",
    "statement": "period varchar(9), amount int",
}


class Crash(Exception):
    pass


class Payroll:
    def __init__(self, kit, connect):
        self.kit, self.connect, self.client = kit, connect, leasehold.Client(database=connect)
        self.positions, self.bank = [], []
        self.hooks = {}
        """What happens, once, at the end of the chunk that begins at a position."""

    @contextlib.contextmanager
    def transaction(self):
        with contextlib.closing(self.connect()) as connection:
            yield functools.partial(sql.texts, connection)
            connection.commit()

    def query(self, statement, *values):
        with self.transaction() as execute:
            return execute(statement, *values)

    def earn(self, rows):
        """As seals.txt writes them."""
        with self.transaction() as execute:
            execute("DELETE FROM earning")
            for number, (payee, amount, *more) in enumerate(map(str.split, rows.split("; ")), 1):
                row = {"fee": "0", "currency": "KRW", "note": "-"} | dict(one.split("=") for one in more)
                values = (None if one == "-" else one.replace("·", " ") for one in (payee, amount, *row.values()))
                execute("INSERT INTO earning VALUES (%s, %s, %s, %s, %s, %s)", number, *values)

    def pay(self, chunk):
        self.positions.append(chunk.position)
        copy = "INSERT INTO payout SELECT %s, payee, amount, fee, currency, note FROM earning WHERE id = %s"
        count = sql.change(chunk.connection, copy, chunk.period, chunk.position + 1)
        self.hooks.pop(chunk.position, lambda: None)()
        return chunk.position + 1 if count else leasehold.DONE

    def settle(self, work=None, period=JUNE, name="pay", **options):
        options = {"reads": "contract/*", "output": "payout.period"} | options
        return self.client.settle(name, period, work or self.pay, **options).name

    def crash_at(self, position, *arguments, **options):
        def crash():
            raise Crash

        self.hooks[position] = crash
        with contextlib.suppress(Crash):
            self.settle(*arguments, **options)
        assert not self.hooks
        self.positions.clear()

    def paid(self, period=JUNE):
        return sorted(amount for (amount,) in self.query("SELECT amount FROM payout WHERE period = %s", period))

    def seal(self, rows, amount="amount", also=(), currency=None, **options):
        self.earn(rows)
        seal = leasehold.Seal(payee="payee", amount=amount, currency=currency, also=also)
        assert self.settle(seal=seal, **options) == "FINISHED"
        return self.client.result_of("pay", JUNE).seal

    def start_over(self):
        """As `leasectl start-over --discard`."""
        self.edit_record("state = 'mixed'")
        del self.kit._coordinator.records[KIND, f"pay/{JUNE}"]

    def edit_record(self, change, *values, job="pay"):
        update = f"UPDATE leasehold_test_job SET {change} WHERE part = '' AND run = %s"
        self.query(update, *values, self.stored(f"{KIND}/{job}/{JUNE}"))

    def record(self, run=f"pay/{JUNE}"):
        """The state and the JSON of a period's row in the job's table, or of a calendar's."""
        query = "SELECT state, last_position FROM leasehold_test_job WHERE part = '' AND run = %s"
        ((state, text),) = self.query(query, self.stored(f"{KIND}/{run}"))
        return state, json.loads(text or "{}")

    def ending(self, run=f"pay/{JUNE}"):
        """The state of the run's lease, and the code of its last failure."""
        lease = self.kit.lease(KIND, run)
        return lease.state, lease._code

    def listen(self, verb):
        """Returns a list that gets the data of each later command with that verb."""
        commands, apply = [], self.kit._coordinator.apply

        def listening(kind, its_verb, name, data, *more):
            if its_verb == verb:
                commands.append(data)
            return apply(kind, its_verb, name, data, *more)

        self.kit._coordinator.apply = listening
        return commands

    def answer_reports_with(self, **members):
        """Adds what only the real coordinator would know to the kit's answers."""
        decide = self.kit._coordinator._of_period
        self.kit._coordinator._of_period = lambda *command: decide(*command) | members

    def set_day(self, day):
        self.kit.set_time(datetime.datetime.fromisoformat(f"{day}T00:00+00:00"))

    def stored(self, run):
        return self.kit._backend.job_prefix + run

    def release(self, approved=lambda _: True):
        """The outcome, or the refusal."""
        try:
            return self.client.release("send", JUNE, after="pay", to="transfers", approved=approved).name
        except leasehold.Unsendable as refusal:
            return str(refusal)

    def send(self, send=None, **options):
        """Gives each transfer one attempt, and returns all that the bank has got, as in seals.txt."""
        self.kit.work("transfers", leasehold.Sender(send or self.bank.append, database=self.connect, **options))
        return " ".join(sorted(f"{one.payee}={one.amount.normalize():f}{one.currency or ''}" for one in self.bank))

    def notice(self, *words):
        with contextlib.closing(self.connect()) as connection:
            leasehold.Outbox("transfers").record_return(connection, *words)
            connection.commit()


@contextlib.contextmanager
def payroll_on(connect, collation):
    """The payee's collation should ignore case."""
    with leasehold.testing.Kit() as kit:
        payroll = Payroll(kit, connect)
        with payroll.transaction() as execute:
            for table, columns in TABLES.items():
                execute(f"DROP TABLE IF EXISTS {table}")
                execute(f"CREATE TABLE {table} ({columns.format(collation)})")
            execute("INSERT INTO advance VALUES ('ann', 2), ('bo', 3)")
        payroll.earn("ann 1; bo 2; cy 3")
        yield payroll
