# mypy: allow-subclassing-any, allow-untyped-decorators
"""The approval page, which takes the place of the admin's list of approvals."""

from django.contrib import admin

from leasehold.django.admin import ApprovalAdmin
from shop.models import Approval, Seller


@admin.register(Approval)
class RoyaltiesAdmin(ApprovalAdmin):
    job = "royalties"
    permission = "shop.add_approval"
    read_permission = "shop.view_approval"
    currency = "KRW"

    def payee_names(self, payees: list[str]) -> dict[int, str]:
        return dict(Seller.objects.filter(id__in=payees).values_list("id", "name"))
