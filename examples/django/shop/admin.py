# mypy: allow-subclassing-any, allow-untyped-decorators
"""The approval page, which takes the place of the admin's form for a new Approval."""

from collections.abc import Mapping
from decimal import Decimal
from http import HTTPStatus

from django.contrib import admin
from django.core.exceptions import PermissionDenied
from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect, render

import leasehold
from shop.models import Approval, Payout

CURRENCY = "KRW"  # It applies if the seal names no currency.


@admin.register(Approval)
class ApprovalAdmin(admin.ModelAdmin):
    list_display = ["period", "approver", "approved_at", "seal"]

    def has_change_permission(self, request: HttpRequest, obj: Approval | None = None) -> bool:
        return False  # An edited seal would approve a list that nobody has seen.

    def has_delete_permission(self, request: HttpRequest, obj: Approval | None = None) -> bool:
        return False

    def add_view(self, request: HttpRequest, form_url: str = "", extra_context: object = None) -> HttpResponse:
        if not self.has_add_permission(request):
            raise PermissionDenied
        periods = list(Payout.objects.order_by("-period").values_list("period", flat=True).distinct()[:12])
        period = request.GET.get("period") or max(periods, default="")

        def show(status: HTTPStatus, **context: object) -> HttpResponse:
            context |= {"title": f"Payouts {period}", "periods": periods, **self.admin_site.each_context(request)}
            return render(request, "shop/approval.html", context, status=status)

        try:
            with leasehold.Client() as client:
                sealed = client.sealed_list("royalties", period)
        except leasehold.Unsendable as fault:
            return show(HTTPStatus.CONFLICT, error=str(fault))
        if sealed is None:
            return show(HTTPStatus.NOT_FOUND, error="The month has not finished.")

        if request.method == "POST" and request.POST.get("seal") == sealed.seal:
            approver = request.user.get_username()
            Approval.objects.get_or_create(period=period, seal=sealed.seal, defaults={"approver": approver})
            return redirect(request.get_full_path())

        approval = Approval.objects.filter(period=period, seal=sealed.seal).first()
        shown = {
            "sealed": sealed,
            "approval": approval,
            "currency": CURRENCY,
            "totals": by_currency(sealed.totals),
            "unsent": by_currency(sealed.preview.totals if sealed.preview else {}),
            "tables": tables_of(sealed),
        }
        if request.method == "POST":
            return show(HTTPStatus.CONFLICT, error="The amounts have changed. Read the list again.", **shown)
        return show(HTTPStatus.OK, **shown)


def by_currency(totals: Mapping[str, Decimal]) -> dict[str, Decimal]:
    """Renames the key "amount", which holds the total of a seal that names no currency."""
    if not totals:
        return {CURRENCY: Decimal(0)}
    return {CURRENCY if name == "amount" else name: total for name, total in totals.items()}


def tables_of(sealed: leasehold.SealedList) -> dict[str, object]:
    """The payments that an approver should look at, by heading."""
    tables: dict[str, object] = {
        "Largest payments": sealed.largest(10),
        "Negative amounts, which are not sent": sealed.negatives,
        "Fractions of the currency's smallest unit": sealed.fractions(CURRENCY),
    }
    if sealed.preview:
        tables["New since the last release"] = sealed.preview.added
        tables["Paid too much, which is not taken back"] = sealed.preview.overpaid
        tables["Paid too little, which is not made up"] = sealed.preview.underpaid
        tables["Refused or returned, and sent only after a retry"] = sealed.preview.stopped
    return tables
