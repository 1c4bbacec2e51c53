"""The release, which enqueues an approved month's transfers, and the Sender, which takes each one to the bank."""

import leasehold
from shop import bank
from shop.models import Approval, Payout


def is_approved(result: leasehold.PeriodResult) -> bool:
    return bool(Approval.objects.filter(period=result.period, seal=result.seal).exists())


def release_royalties() -> leasehold.Outcome:
    with leasehold.Client() as client:
        return client.release("send-royalties", after="royalties", to="transfers", approved=is_approved)


def send(transfer: leasehold.Transfer) -> str:
    return bank.pay(transfer.account, transfer)


sender = leasehold.Sender(send, find=bank.find, payee=Payout.seller)
