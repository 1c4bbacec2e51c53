# mypy: allow-untyped-decorators
import socket
from collections.abc import Iterator
from datetime import datetime
from decimal import Decimal
from typing import Any
from unittest.mock import Mock, patch

import pytest
import requests
from django.contrib.auth.models import Permission, User
from django.test import Client

import leasehold
from leasehold.testing import Kit
from shop import bank
from shop.jobs import settle_royalties
from shop.models import Sale, Seller
from shop.transfers import release_royalties, sender

pytestmark = pytest.mark.django_db(transaction=True)
PAGE = "/admin/shop/approval/?period=2026-06"
TRANSFER = leasehold.Transfer("settlement/royalties/2026-06/17", "2026-06", "17", Decimal(700), "a-key")


def answer(status: int, **body: str) -> Mock:
    return Mock(status_code=status, json=lambda: body)


NOT_FOUND = answer(404, error="no such transfer")


def approve(client: Client, seal: str) -> int:
    return int(client.post(PAGE, {"seal": seal}).status_code)


@pytest.fixture
def seal(leasehold_kit: Kit, client: Client) -> str:
    """Settles June, in which the seller 17 has earned 700, and logs an approver in."""
    approver = User.objects.create_user("ann", is_staff=True)
    approver.user_permissions.add(Permission.objects.get(codename="add_approval"))
    client.force_login(approver)
    seller = Seller.objects.create(id=17, account="account-17", rate=Decimal("0.7"))
    Sale.objects.create(seller=seller, amount=1000, booked_at=datetime.fromisoformat("2026-06-15T12:00+09:00"))
    leasehold_kit.set_time(datetime.fromisoformat("2026-07-02T00:00+09:00"))
    assert client.get(PAGE).status_code == 404
    settle_royalties()
    return str(client.get(PAGE).context["review"].seal)


@pytest.fixture
def released(seal: str, client: Client) -> None:
    approve(client, seal)
    release_royalties()


def test_only_an_approval_of_the_seal_releases_the_month(seal: str, client: Client) -> None:
    assert approve(client, "an older seal") == 409
    assert release_royalties() is leasehold.Outcome.NOT_READY
    assert approve(client, seal) == 302
    assert release_royalties() is leasehold.Outcome.FINISHED


def test_staff_without_the_permission_cannot_approve(seal: str, client: Client) -> None:
    client.force_login(User.objects.create_user("bob", is_staff=True))
    assert approve(client, seal) == 403
    assert release_royalties() is leasehold.Outcome.NOT_READY


def test_a_payment_whose_answer_is_lost_is_found_and_not_sent_again(released: None, leasehold_kit: Kit) -> None:
    lookups = [NOT_FOUND, answer(200, id="payment-1")]
    with patch("requests.post", side_effect=requests.ReadTimeout) as post, patch("requests.get", side_effect=lookups):
        leasehold_kit.work("transfers", sender)
        leasehold_kit.work("transfers", sender)
    assert [call.kwargs["json"]["amount"] for call in post.call_args_list] == ["700"]
    assert leasehold_kit.state("transfers", TRANSFER.reference) == "finished"


def test_a_closed_account_waits_for_an_operator(released: None, leasehold_kit: Kit) -> None:
    refusal = answer(422, error="account closed")
    with patch("requests.post", return_value=refusal), patch("requests.get", return_value=NOT_FOUND):
        leasehold_kit.work("transfers", sender)
    assert leasehold_kit.state("transfers", TRANSFER.reference) == "dead"


@pytest.fixture
def silent_bank(settings: Any) -> Iterator[socket.socket]:
    with socket.socket() as server, patch("shop.bank.TIMEOUT", 0.5):
        server.bind(("127.0.0.1", 0))
        settings.SHOP_BANK_URL = f"http://127.0.0.1:{server.getsockname()[1]}"
        yield server


def test_a_refused_connection_means_unpaid_but_a_time_out_does_not(silent_bank: socket.socket) -> None:
    with pytest.raises(leasehold.BankUnavailable):
        bank.pay("account-17", TRANSFER)
    silent_bank.listen()
    with pytest.raises(requests.ReadTimeout):
        bank.pay("account-17", TRANSFER)


@pytest.mark.parametrize("status", [302, 404, 500])
def test_an_unknown_answer_is_neither_a_payment_nor_a_refusal(status: int) -> None:
    unknown = answer(status, error="of a proxy")
    with patch("requests.post", return_value=unknown), pytest.raises(RuntimeError):
        bank.pay("account-17", TRANSFER)
    with patch("requests.get", return_value=unknown), pytest.raises(RuntimeError):
        bank.find(TRANSFER)
