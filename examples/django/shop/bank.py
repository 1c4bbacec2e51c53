"""The client of examples/bank.py. An answer that it does not know is an error, because the bank may have paid."""

import requests
from django.conf import settings

import leasehold

TIMEOUT = 10  # seconds


def pay(account: str | None, transfer: leasehold.Transfer) -> str:
    try:
        answer = requests.post(
            f"{settings.SHOP_BANK_URL}/transfers",
            json={"account": account, "amount": str(transfer.amount), "reference": transfer.reference},
            headers={"Idempotency-Key": transfer.key},
            timeout=TIMEOUT,
            allow_redirects=False,
        )
    except requests.RequestException as error:
        if leasehold.never_connected(error):
            raise leasehold.BankUnavailable(str(error)) from error
        raise  # as after a time-out: the bank may have paid
    if answer.status_code == 201:
        return str(answer.json()["id"])
    if answer.status_code == 422:  # this bank's promise that it has paid nothing
        raise leasehold.TransferRefused(answer.json()["error"])
    raise RuntimeError(f"the bank answered {answer.status_code}")


def find(transfer: leasehold.Transfer) -> str | None:
    url = f"{settings.SHOP_BANK_URL}/transfers"
    answer = requests.get(url, params={"reference": transfer.reference}, timeout=TIMEOUT)
    if answer.status_code == 200:
        return str(answer.json()["id"])
    if answer.status_code == 404 and answer.json()["error"] == "no such transfer":  # not a proxy's 404
        return None
    raise RuntimeError(f"the bank answered {answer.status_code}")
