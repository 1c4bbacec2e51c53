"""An application on the host of the containers. It pays June, and works until COUNT transfers have an answer.

payday.py DATABASE STATEMENT COUNT

The bank appends each payment to the file STATEMENT. It has no lookup, and no memory of keys. The account `closed` is
refused until a file named `reopened` stands beside the statement.
"""

import functools
import sys
from pathlib import Path

import psycopg

import leasehold
from waiting import eventually

URL, STATEMENT, COUNT = sys.argv[1], Path(sys.argv[2]), int(sys.argv[3])
connect = functools.partial(psycopg.connect, URL)


def pay(chunk):
    chunk.connection.execute("INSERT INTO payout SELECT %s, payee, amount FROM earning", [chunk.period])
    return leasehold.DONE


def send(transfer):
    if transfer.payee == "closed" and not STATEMENT.with_name("reopened").exists():
        raise leasehold.TransferRefused("the account is closed")
    with STATEMENT.open("a", encoding="utf-8") as statement:
        print(transfer.payee, transfer.amount, file=statement)
    return f"receipt-{transfer.payee}"


def record(connection, transfer, _):
    connection.execute("INSERT INTO booked VALUES (%s)", [transfer.payee])


def count_answered():
    query = "SELECT count(*) FROM leasehold_transfer WHERE state IN ('sent', 'refused', 'undecided')"
    with connect() as connection:
        return connection.execute(query).fetchone()[0]


sender = leasehold.Sender(send, record=record, database=connect)
with leasehold.Client(database=connect) as client, client.worker("transfers", sender):
    seal = leasehold.Seal(payee="payee", amount="amount")
    client.settle("pay", "2026-06", pay, reads=[], watch="TABLE earning", output="payout.period", seal=seal)
    client.release("send", "2026-06", after="pay", to="transfers", approved=lambda _: True)
    eventually(lambda: count_answered() == COUNT, 120, "each transfer has an answer", every=0.5)
