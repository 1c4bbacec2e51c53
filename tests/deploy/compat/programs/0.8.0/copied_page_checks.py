"""Runs in a copy of 0.8.0's Django example, which has its own approval page, with the current client."""

from datetime import datetime
from decimal import Decimal

import pytest
from django.contrib import admin
from shop.jobs import settle_royalties
from shop.models import Approval, Sale, Seller

from leasehold.django.admin import ApprovalAdmin

PAGE = "/admin/shop/approval/add/"


class RoyaltiesAdmin(ApprovalAdmin):
    job = "royalties"
    permission = "shop.add_approval"


@pytest.mark.django_db(transaction=True)
def test_copied_page__stores_an_approval_that_the_clients_page_shows(leasehold_kit, admin_client, admin_user, rf):
    seller = Seller.objects.create(name="ann", rate=Decimal("0.7"))
    Sale.objects.create(seller=seller, amount=1000, booked_at="2026-06-15T12:00+09:00")
    leasehold_kit.set_time(datetime.fromisoformat("2026-07-02T00:00+09:00"))
    settle_royalties()
    request = rf.get(PAGE)
    request.user = admin_user
    new_page = RoyaltiesAdmin(Approval, admin.site)
    assert "Approved by" not in new_page.add_view(request).text

    copied = admin_client.get(PAGE)
    assert copied.templates[0].name == "shop/approval.html"
    admin_client.post(PAGE, {"seal": copied.context["sealed"].seal})
    assert "Approved by admin" in new_page.add_view(request).text
