"""history_host.py DATABASE BANK: the Django application of the search. HistoryHost.java is its twin.

Each line of its input calls a function of CALLS. It also runs with the client of the latest release.
"""

import http.client
import itertools
import json
import sys
import urllib.parse

import django
import pymysql
from django.db import OperationalError, connections, transaction

import leasehold

PERIOD = "2026-06"
IS_RELEASED_CLIENT = "earliest_send" not in leasehold.Transfer.__annotations__
faults, workers = {}, []


class Crash(BaseException):
    """The Sender does not catch it, so the attempt writes and reports nothing more, as if its process had died."""


def execute(statement, *values):
    with connections["default"].cursor() as cursor:
        cursor.execute(statement, values)


def account_of(transfer):
    return f"{transfer.payee}/{transfer.currency}"


def has(transfer, fault):
    return fault in faults.get(account_of(transfer), ())


def call_bank(path, transfer, **fields):
    bank = http.client.HTTPConnection(sys.argv[2].removeprefix("http://"), timeout=60)
    query = urllib.parse.urlencode({"account": account_of(transfer), "reference": transfer.reference} | fields)
    bank.request("GET", f"{path}?{query}")
    with bank.getresponse() as answer:
        if answer.status in (200, 404):
            return answer.read().decode() if answer.status == 200 else None
    if answer.status == 423 and not IS_RELEASED_CLIENT:
        raise leasehold.BankUnavailable("outside business hours", new_key=True)
    if answer.status in (423, 503):
        raise leasehold.BankUnavailable
    raise leasehold.TransferRefused if answer.status == 402 else TimeoutError


def send(transfer):
    return call_bank("/send", transfer, key=transfer.key, amount=transfer.amount)


def find(transfer):
    return call_bank("/find", transfer, since=0 if IS_RELEASED_CLIENT else transfer.earliest_send.timestamp())


def hold(_connection, transfer):
    assert not has(transfer, "hold-fails")
    if has(transfer, "hold-cancels"):
        raise leasehold.TransferCancelled
    return "under review" if has(transfer, "held") else None


def record(_connection, transfer, receipt):
    execute("INSERT INTO ledger VALUES (%s, %s, %s)", account_of(transfer), transfer.amount, receipt)
    execute("UPDATE payout SET is_paid = true WHERE payee = %s AND currency = %s", transfer.payee, transfer.currency)
    assert not has(transfer, "record-fails")


def returned(_connection, transfer, _reason):
    execute("INSERT INTO ledger VALUES (%s, %s, NULL)", account_of(transfer), -transfer.amount)
    assert not has(transfer, "returned-fails")


def handle(item):
    def commit():
        number = next(numbers)
        if "outage" in own:
            raise OperationalError("the database is unavailable")
        if f"crash-before-{number}" in own:
            connection.close()
            raise Crash
        type(connection).commit(connection)
        if f"crash-after-{number}" in own:
            raise Crash
        if f"no-reply-{number}" in own:
            raise OperationalError("the reply to the commit is lost")

    account = item.name.split("/", 3)[3]
    connection, own, numbers = connections["default"], faults.get(account, ()), itertools.count(1)
    connection.commit = commit
    bank = {"lookup": {"find": find}, "keys": {"keys_last": 86400}, "plain": {}}[account.partition("-")[0]]
    return leasehold.Sender(send, hold=hold, record=record, returned=returned, **bank)(item)


def compute():
    def pay(_chunk):
        execute("INSERT INTO payout (period, payee, currency, amount) SELECT %s, earning.* FROM earning", PERIOD)
        return leasehold.DONE

    seal = leasehold.Seal(payee="payee", amount="amount", currency="currency")
    options = {"reads": [], "watch": "SELECT * FROM earning", "output": "payout.period", "seal": seal}
    return client.settle("pay", PERIOD, pay, **options).name


def release():
    return client.release("send", PERIOD, after="pay", to="transfers", approved=lambda _: True).name


def notice(reference, receipt):
    """Returns whether the webhook has accepted the notice."""
    try:
        with transaction.atomic():
            leasehold.Outbox("transfers").record_return(connections["default"], reference, receipt, "no such account")
    except ValueError:
        return False
    return True


def start_worker(planned):
    faults.clear()
    faults.update(planned)
    workers.append(client.worker("transfers", handle, concurrency=4, prefetch=32))


def start_rechecks(planned):
    """Only a worker whose handler is a Sender rechecks holds."""

    def unavailable(_transfer):
        raise leasehold.BankUnavailable

    faults.clear()
    faults.update(planned)
    sender = leasehold.Sender(unavailable, find=unavailable, hold=hold, record=record, returned=returned)
    workers.append(client.worker("transfers", sender))


def stop_worker():
    workers.pop().close()


CALLS = {call.__name__: call for call in (compute, release, notice, start_worker, start_rechecks, stop_worker)}

if __name__ == "__main__":
    pymysql.install_as_MySQLdb()
    django.conf.settings.configure(DATABASES={"default": json.loads(sys.argv[1]) | {"CONN_MAX_AGE": None}})
    django.setup()
    with leasehold.Client(answer_timeout=90) as client:
        for line in sys.stdin:
            name, *arguments = json.loads(line)
            print("answer", json.dumps(CALLS[name](*arguments)), flush=True)
