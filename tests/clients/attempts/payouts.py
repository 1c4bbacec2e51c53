"""Pays out with Django, SQLAlchemy or psycopg, as the scripts on standard input say. See applications.py."""

import contextlib
import datetime
import decimal
import json
import logging
import os
import queue
import sys
import threading
import time
import uuid

import psycopg

import leasehold

FRAMEWORK, DATABASE = sys.argv[1], os.environ["DATABASE"]
RESULT = {
    "total": decimal.Decimal("12345678901234567890.10"),
    "at": datetime.datetime(2026, 6, 30, 23, 59, 59, 123456, datetime.timezone(datetime.timedelta(hours=9))),
    "days": {datetime.date(2026, 6, 30): [datetime.time(3, 0, 1), uuid.UUID(int=1)]},
}
PAY = "INSERT INTO payout (name, part, rate) SELECT name, %s, rate FROM contract WHERE name = %s"
ITEMS = {}


def say(what, **fields):
    os.write(1, json.dumps({"what": what, **fields}).encode() + b"\n")


class Psycopg:
    """`tx` is the client's helper, and `plain` a connection block as in programs that predate it."""

    def __init__(self):
        self.driver = __import__(FRAMEWORK)
        self.connection = self.driver.connect(DATABASE)

    def execute(self, statement, *parameters):
        self.connection.cursor().execute(statement, parameters)

    def pay(self, name, part):
        self.execute(PAY, part, name)

    def tx(self, lease):
        return lease.transaction(self.connection)

    @contextlib.contextmanager
    def plain(self, _lease):
        with contextlib.closing(self.driver.connect(DATABASE)) as self.connection, self.connection:
            yield

    @contextlib.contextmanager
    def autocommit(self, _lease):
        self.connection.autocommit = True
        yield

    @contextlib.contextmanager
    def savepoint(self, _lease):
        self.execute("SAVEPOINT part")
        try:
            yield
        except Exception:
            self.execute("ROLLBACK TO part")
            raise

    def rollback_only(self):
        self.connection.rollback()

    def close(self):
        self.connection.close()


class Django:
    def __init__(self):
        self.connection = django.db.connection

    def execute(self, statement, *parameters):
        with self.connection.cursor() as cursor:
            cursor.execute(statement, parameters)

    def pay(self, name, part):
        Payout.objects.create(name=name, part=part, rate=Contract.objects.get(name=name).rate)

    def read_orm(self):
        return Contract.objects.count(), Contract.objects.exists(), list(Contract.objects.all())

    def bad_orm(self):
        with contextlib.suppress(django.db.DataError):
            Payout.objects.create(name="", part=2**40, rate=0)

    def tx(self, _lease):
        return django.db.transaction.atomic()

    savepoint = tx

    @contextlib.contextmanager
    def test_case(self, _lease):
        atomics = django.test.TestCase._enter_atomics()
        try:
            yield
        finally:
            django.test.TestCase._rollback_atomics(atomics)

    def rollback_only(self):
        django.db.transaction.set_rollback(True)

    def close(self):
        self.connection.close()


class SqlAlchemy:
    """`tx` is a session's transaction, `core` a connection's, and `session` one that is never committed."""

    def __init__(self):
        self.connection = sqlalchemy.orm.Session(ENGINE)

    def execute(self, statement, *parameters):
        is_session = isinstance(self.connection, sqlalchemy.orm.Session)
        (self.connection.connection() if is_session else self.connection).exec_driver_sql(statement, parameters)

    def pay(self, name, part):
        if isinstance(self.connection, sqlalchemy.orm.Session):
            self.connection.add(Payout(id=uuid.uuid4(), name=name, part=part, rate=70))
        else:
            self.execute(PAY, part, name)

    def tx(self, _lease):
        return self.connection.begin()

    def session(self, _lease):
        return self.connection

    @contextlib.contextmanager
    def core(self, _lease):
        with ENGINE.begin() as self.connection:
            yield

    @contextlib.contextmanager
    def autocommit(self, _lease):
        with ENGINE.connect().execution_options(isolation_level="AUTOCOMMIT") as self.connection:
            yield

    def savepoint(self, _lease):
        return self.connection.begin_nested()

    def rollback_only(self):
        self.connection.rollback()

    def close(self):
        self.connection.close()


class Call:
    def __init__(self, call):
        self.call, self.name, self.client, self.lease = call, call["name"], CLIENT, None
        self.db = {"django": Django, "sqlalchemy": SqlAlchemy}.get(FRAMEWORK, Psycopg)()

    def answer(self):
        answer = {"error": None}
        try:
            self.block(self.call["steps"])
        except Exception as error:
            answer = {"error": type(error).__name__, "message": str(error)}
        self.db.close()
        say("answer", number=self.call["number"], basis=getattr(self.lease, "basis", None), **answer)

    def block(self, steps):
        for step, *inner in steps:
            word, _, argument = step.partition(":")
            if word == "once":
                if not self.lease.once(self.db.connection, argument or "pay"):
                    return self.block(inner)
            elif inner:
                self.enclose(word, inner)
            else:
                self.step(word, argument)

    def enclose(self, word, steps):
        if word == "item":
            ITEMS[self.name] = self, steps, queue.SimpleQueue()
            CLIENT.request("delivery", self.name)
            return ITEMS[self.name][2].get()
        with self.context(word) as entered:
            self.lease = entered if word == "run" else self.lease
            self.client = entered if word == "client" else self.client
            self.block(steps)

    def context(self, word):
        match word:
            case "run":
                options = {key: self.call[key] for key in ("resources", "ttl", "afresh", "transactional")}
                return self.client.run(
                    "settlement", self.name, timeout=0.001 if self.call["stalls"] else 600, **options
                )
            case "client":
                return leasehold.Client()
            case "try":
                return contextlib.suppress(Exception)
        return getattr(self.db, word)(self.lease)

    def step(self, word, argument):
        match word:
            case "pay":
                self.db.pay(self.name, int(argument or 0))
            case "pay_in_select":
                self.db.execute("SELECT pay(%s)", self.name)
            case "pay_by_callproc":
                self.db.connection.cursor().callproc("pay", [self.name])
            case "pay_by_driver":
                with psycopg.connect(DATABASE, autocommit=True) as connection:
                    connection.execute(PAY, [0, self.name])
            case "pay_fenced":
                with psycopg.connect(DATABASE, autocommit=True) as connection:
                    connection.execute("CALL pay_fenced(%s, %s, %s)", [self.name, int(argument), self.lease.fence])
            case "read":
                self.db.execute("SELECT 1")
            case "gate":
                self.lease.gate(self.db.connection)
            case "clear":
                self.db.execute("DELETE FROM payout WHERE name = %s", self.name)
            case "throw":
                raise OSError("thrown")
            case "bad_sql":
                with contextlib.suppress(Exception):
                    self.db.execute("SELECT 1 / 0")
            case "doom":
                self.db.execute("INSERT INTO doom VALUES (1), (1)")
            case "cancel" | "expire":
                self.lose(word)
            case "hang":
                say("hangs", number=self.call["number"])
                threading.Event().wait()
            case "finish":
                self.lease.finish({"": None, "typed": RESULT, "invalid": {"a": object()}}[argument])
            case "fail":
                self.lease.fail("declined")
            case "stop_if_changed":
                if self.lease.basis == "changed":
                    self.lease.fail("the rates have changed", retry=False)
                    raise OSError("stopped")
            case _:
                getattr(self.db, word)()

    def lose(self, how):
        if how == "cancel":
            CLIENT.cancel(self.lease.kind, self.name, "wrong rates")
        while self.lease.held or (how == "expire" and not self.try_to_edit()):
            time.sleep(0.05)

    def try_to_edit(self):
        with contextlib.suppress(psycopg.DatabaseError), psycopg.connect(DATABASE) as editor:
            return editor.execute("UPDATE contract SET rate = rate + 1 WHERE name = %s", [self.name])


def handle(item):
    call, steps, _ = ITEMS[item.name]
    call.lease = item
    call.block(steps)


def settled(item, outcome):
    ITEMS[item.name][2].put(outcome)


logging.basicConfig()
if FRAMEWORK == "django":
    import django.conf
    import django.test
    from django.db import models

    where = psycopg.conninfo.conninfo_to_dict(DATABASE)
    default = {"ENGINE": "django.db.backends.postgresql", "NAME": where.pop("dbname"), "OPTIONS": where}
    django.conf.settings.configure(DATABASES={"default": default})
    django.setup()

    class Contract(models.Model):
        name, rate = models.TextField(primary_key=True), models.IntegerField()

        class Meta:
            app_label, db_table = "payouts", "contract"

    class Payout(models.Model):
        id = models.UUIDField(primary_key=True, default=uuid.uuid4)
        name, part, rate = models.TextField(), models.IntegerField(), models.IntegerField()

        class Meta:
            app_label, db_table = "payouts", "payout"

elif FRAMEWORK == "sqlalchemy":
    import sqlalchemy.orm

    ENGINE = sqlalchemy.create_engine("postgresql+psycopg://", creator=lambda: psycopg.connect(DATABASE))

    class Payout(sqlalchemy.orm.declarative_base()):
        __table__ = sqlalchemy.Table("payout", sqlalchemy.MetaData(), autoload_with=ENGINE)


with leasehold.Client(answer_timeout=90) as CLIENT:
    CLIENT.worker("delivery", handle, ttl=9, on_settled=settled)
    say("started", holder=CLIENT.holder)
    for line in iter(sys.stdin.readline, "end\n"):
        threading.Thread(target=Call(json.loads(line)).answer, daemon=True).start()
