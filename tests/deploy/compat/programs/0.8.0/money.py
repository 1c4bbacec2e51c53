"""money.py BANK STORE: an application of release 0.8.0 that watches, seals, holds and sends money, and deletes files.

Each line of its input is a call, whose outcome it prints:
    settle PERIOD LABEL [crash]   approve PERIOD [JOB]   release PERIOD   notice REFERENCE ID   delete KEY   work
    settle_months FIRST   release_months FIRST
Each payout gets the label of the call that wrote it.
The programs of this folder stand for users' code: do not adapt them to a later API.
"""

import contextlib
import os
import sys
import urllib.error
import urllib.parse
import urllib.request

import psycopg2
import pymysql

import leasehold

bank, store = sys.argv[1:]
url = os.environ["LEASE_APP_DATABASE"]


def connect():
    if not url.startswith("mysql"):
        return psycopg2.connect(url)
    at = urllib.parse.urlsplit(url)
    return pymysql.connect(host=at.hostname, port=at.port, user=at.username, password=at.password, database=at.path[1:])


def execute(connection, statement, *values):
    with connection.cursor() as cursor:
        cursor.execute(statement, values)
        return cursor.rowcount


@contextlib.contextmanager
def transaction():
    with contextlib.closing(connect()) as connection:
        yield connection
        connection.commit()


def settle(period, label, crash=None):
    def pay(chunk):
        if crash and chunk.position:
            raise leasehold.LeaseError("crashed")
        rows = "period, contract_id, amount, currency, %s FROM earning WHERE period = %s AND page = %s"
        count = execute(chunk.connection, f"INSERT INTO payout SELECT {rows}", label, period, chunk.position)
        return chunk.position + 1 if count else leasehold.DONE

    seal = leasehold.Seal(payee="contract_id", amount="SUM(amount)", currency="currency")
    watch = f"SELECT * FROM earning WHERE period = '{period}'"
    return client.settle("royalties", period, pay, reads=[], watch=watch, output="payout.period", seal=seal).name


def settle_months(first):
    def pay(chunk):
        rows = "period, contract_id, amount, currency, 'any' FROM earning WHERE period = %s"
        execute(chunk.connection, f"INSERT INTO payout SELECT {rows}", chunk.period)
        return leasehold.DONE

    def watch(period):
        return f"SELECT * FROM earning WHERE period = '{period.name}'"

    months = leasehold.Calendar("month", first=first, zone="UTC")
    seal = leasehold.Seal(payee="contract_id", amount="SUM(amount)", currency="currency")
    return client.settle("monthly", months, pay, reads=[], watch=watch, output="payout.period", seal=seal).name


def release_months(first):
    """Pays each month as it was sealed. A later month corrects a late change."""
    months = leasehold.Calendar("month", first=first, zone="UTC")
    return client.release("send-monthly", months, after="monthly", to="transfers", approved=is_approved).name


def approve(period, job="royalties"):
    with transaction() as connection:
        execute(connection, "INSERT INTO approval VALUES (%s)", seal := client.sealed_list(job, period).seal)
    return seal


def is_approved(result):
    with transaction() as connection:
        return execute(connection, "SELECT 1 FROM approval WHERE seal = %s", result.seal) > 0


def release(period):
    return client.release("send-royalties", period, after="royalties", to="transfers", approved=is_approved).name


def send(transfer):
    query = urllib.parse.urlencode({"reference": transfer.reference, "key": transfer.key, "amount": transfer.amount})
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    try:
        with opener.open(urllib.request.Request(f"{bank}?{query}", method="POST"), timeout=30) as answer:
            return answer.read().decode()
    except urllib.error.HTTPError as error:
        raise {402: leasehold.TransferRefused, 503: leasehold.BankUnavailable}.get(error.code, OSError)() from error


def hold(connection, transfer):
    return "unverified" if execute(connection, "SELECT 1 FROM on_hold WHERE payee = %s", transfer.payee) else None


def record(connection, transfer, _receipt):
    execute(connection, "INSERT INTO ledger VALUES (%s, %s)", transfer.payee, transfer.amount)


def returned(connection, transfer, _reason):
    execute(connection, "INSERT INTO ledger VALUES (%s, %s)", transfer.payee, -transfer.amount)


def notice(reference, bank_id):
    with transaction() as connection:
        leasehold.Outbox("transfers").record_return(connection, reference, bank_id, "closed")


def delete(key):
    with transaction() as connection:
        leasehold.Outbox("files").enqueue(connection, key)


def work():
    in_use, folder = leasehold.Columns("document.file"), leasehold.FolderStore(store)
    client.worker("files", leasehold.Deleter(in_use, folder, database=connect, quarantine=30 * 86400))
    sender = leasehold.Sender(send, hold=hold, record=record, returned=returned, payee="contract_id", database=connect)
    client.worker("transfers", sender)


with leasehold.Client(database=connect) as client:
    for call, *words in map(str.split, sys.stdin):
        try:
            print("outcome", globals()[call](*words), flush=True)
        except leasehold.LeaseError as error:
            print("outcome", type(error).__name__, error, flush=True)
