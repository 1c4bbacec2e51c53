"""Runs a copy of examples/django for the search over several months. ShopHost.java is its twin.

Each line of its input calls a function of CALLS. The search sets the clock, and takes the place of cron.
"""

import datetime
import importlib
import json
import sys

import django
import pymysql
from django.core.management import call_command

import leasehold
from leasehold import _backend


def migrate():
    call_command("makemigrations", "shop", verbosity=0)
    call_command("migrate", "shop", verbosity=0)


def start_worker():
    client.worker("transfers", transfers.sender, concurrency=4, prefetch=32)


def timer(now):
    """Returns the error of a call that Leasehold has refused."""
    _backend.current.now = lambda: datetime.datetime.fromisoformat(now)
    try:
        call_command("pay_royalties", stdout=sys.stderr)
    except leasehold.LeaseError as error:
        return str(error)
    return None


def read_list(month):
    sealed = client.sealed_list("royalties", month)
    if sealed is None:
        return None
    amounts = {"/".join(filter(None, (one.payee, one.currency))): str(one.amount) for one in sealed.payments}
    return {"seal": sealed.seal, "amounts": amounts, "warnings": sealed.warnings}


def approve(month, seal):
    transfers.Approval.objects.get_or_create(period=month, seal=seal, approver="ann")


CALLS = {call.__name__: call for call in (migrate, start_worker, timer, read_list, approve)}

if __name__ == "__main__":
    pymysql.install_as_MySQLdb()
    django.setup()
    transfers = importlib.import_module("shop.transfers")
    with leasehold.Client() as client:
        for line in sys.stdin:
            name, *arguments = json.loads(line)
            print("answer", json.dumps(CALLS[name](*arguments)), flush=True)
