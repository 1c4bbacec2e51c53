"""The approval page for Django's admin. Importing this module registers nothing."""

from collections.abc import Mapping
from http import HTTPStatus
from typing import Any
from urllib.parse import quote, urlencode
from uuid import UUID

from django.apps import apps
from django.contrib import admin
from django.core.exceptions import ImproperlyConfigured, PermissionDenied
from django.db import DatabaseError, connections, router, transaction
from django.http import HttpRequest, HttpResponse, HttpResponseRedirect
from django.shortcuts import render

from .. import _messages as messages
from .._books import Books
from .._errors import LeaseError
from .._link.kafka import log
from .._money.review import Review
from .._money.sealed_list import SealedList
from .._money.sealed_periods import SealedPeriods

__all__ = ["ApprovalAdmin"]


class ApprovalAdmin(admin.ModelAdmin):  # type: ignore[misc]
    """Shows a job's sealed periods in place of the form for a new row, and stores each approval as a row.

    Register a subclass for your own model. The model needs the fields `seal`, of 64 characters, and `approver`, which
    is a text or a foreign key to the user. A field `period` gets the period's name. Other fields need defaults.
    """

    job = ""
    """The name of the sealed job. It is required."""
    permission = ""
    """What a user needs to read and approve a period, such as "shop.add_approval". It is required."""
    currency = ""
    """The ISO 4217 code of the amounts, if the seal names no currency."""
    kind = "settlement"
    """The kind of the job's runs."""
    database = "default"
    """The alias of the database with the job's output."""

    def __init__(self, model: Any, admin_site: Any) -> None:
        super().__init__(model, admin_site)
        self._fields = {field.name: field for field in self.opts.fields}
        if missing := self._find_missing():
            raise ImproperlyConfigured(f"the approval page {type(self).__name__} needs {missing}")
        if tuple(self.list_display) == ("__str__",):
            self.list_display: list[str] = [name for name in self._fields if name != "id"]

    def payee_names(self, payees: list[str]) -> Mapping[Any, Any]:
        """Override this to show names. It gets at most 500 payees, and returns the name of each that has one."""
        return {}

    def has_add_permission(self, request: HttpRequest) -> bool:
        return bool(request.user.has_perm(self.permission))

    def has_view_permission(self, request: HttpRequest, obj: object = None) -> bool:
        return self.has_add_permission(request) or bool(super().has_view_permission(request, obj))

    def has_module_permission(self, request: HttpRequest) -> bool:
        return self.has_add_permission(request) or bool(super().has_module_permission(request))

    def has_change_permission(self, request: HttpRequest, obj: object = None) -> bool:
        return False  # An edited seal would approve a list that nobody has seen.

    def has_delete_permission(self, request: HttpRequest, obj: object = None) -> bool:
        return False

    def change_view(self, request: HttpRequest, *args: Any, **kwargs: Any) -> HttpResponse:
        if request.method == "POST":
            raise PermissionDenied  # Django's "save as new" would store any seal, under any approver's name.
        return super().change_view(request, *args, **kwargs)

    def add_view(self, request: HttpRequest, form_url: str = "", extra_context: object = None) -> HttpResponse:
        if not self.has_add_permission(request):
            raise PermissionDenied
        try:
            return self._answer(request)
        except (DatabaseError, LeaseError) as error:
            log.exception("the approval page of %s has failed", self.job)
            shown = {"title": f"Payouts of {self.job}", "error": messages.PAGE_FAILED(error)}
            return self._respond(request, HTTPStatus.INTERNAL_SERVER_ERROR, shown)

    def _answer(self, request: HttpRequest) -> HttpResponse:
        periods = SealedPeriods(self.database, f"{self.kind}/{self.job}")
        period = request.GET.get("period") or periods.latest
        try:
            sealed = periods.read_list(period)
        except LeaseError as fault:
            return self._render(request, periods, period, HTTPStatus.CONFLICT, error=messages.PAGE_UNSENDABLE(fault))
        if sealed is None:
            error = periods.explain_missing_list(period)
            return self._render(request, periods, period, HTTPStatus.NOT_FOUND, error=error)

        seen_seal = request.POST.get("seal", "") if request.method == "POST" else request.GET.get("download")
        if seen_seal == sealed.seal:
            return self._approve(request, sealed) if request.method == "POST" else self._download(sealed)
        shown = self._describe(periods, sealed)
        if seen_seal is None:
            return self._render(request, periods, period, HTTPStatus.OK, **shown)
        return self._render(request, periods, period, HTTPStatus.CONFLICT, error=messages.PAGE_SEAL_CHANGED(), **shown)

    def _find_missing(self) -> str | None:
        if not self.job or "/" in self.job:
            return 'the name of its job, without a slash, as in job = "royalties"'
        if not isinstance(self.permission, str) or "." not in self.permission:
            return f'a permission, as in permission = "{self.opts.app_label}.add_{self.opts.model_name}"'
        if not {"seal", "approver"} <= self._fields.keys():
            return f"the fields seal and approver in {self.opts.label}"
        if not apps.is_installed("leasehold.django"):
            return '"leasehold.django" in INSTALLED_APPS'
        return None

    def _approve(self, request: HttpRequest, sealed: SealedList) -> HttpResponse:
        values = {"approver": request.user if self._fields["approver"].is_relation else request.user.get_username()}
        if "period" in self._fields:
            values["period"] = sealed.period
        books = Books(self.job, kind=self.kind)
        with transaction.atomic(using=self.database):
            approval, is_new = self.model._default_manager.get_or_create(seal=sealed.seal, defaults=values)
            if is_new:
                books.record_approval(
                    connections[self.database], sealed.period, sealed.seal, request.user.get_username()
                )
        if is_new:
            self.log_addition(request, approval, f"Approved {self.job}/{sealed.period}.")
        return HttpResponseRedirect("?" + urlencode({"period": sealed.period}))

    def _download(self, sealed: SealedList) -> HttpResponse:
        name = quote(f"{self.job}-{sealed.period}.csv", safe="")
        headers = {"Content-Disposition": f"attachment; filename*=UTF-8''{name}"}
        return HttpResponse(self._review(sealed).to_csv(), content_type="text/csv; charset=utf-8", headers=headers)

    def _review(self, sealed: SealedList) -> Review:
        def find_names(payees: list[str]) -> Mapping[Any, Any]:
            """On MySQL and SQLite, Django stores a UUID without its hyphens, so that is the sealed payee."""
            # A failed query must end neither of the transactions that the page still needs.
            with transaction.atomic(using=self.database), transaction.atomic(using=router.db_for_read(self.model)):
                names = dict(self.payee_names(payees))
            return names | {key.hex: name for key, name in names.items() if isinstance(key, UUID)}

        return Review(sealed, self.currency, find_names)

    def _describe(self, periods: SealedPeriods, sealed: SealedList) -> dict[str, object]:
        review = self._review(sealed)
        previous = periods.before(sealed.period)
        previous_totals = periods.read_totals(previous) if previous else None
        return {
            "sealed": sealed,
            "review": review,
            "approval": self.model._default_manager.filter(seal=sealed.seal).first(),
            "totals": review.totals_beside(previous, previous_totals),
            "totals_note": messages.PAGE_PREVIOUS_UNKNOWN(previous) if previous and previous_totals is None else None,
            "tables": review.payment_tables(),
        }

    def _render(
        self, request: HttpRequest, periods: SealedPeriods, period: str, status: HTTPStatus, **shown: object
    ) -> HttpResponse:
        seals = periods.seals_around(period)
        approved = set(self.model._default_manager.filter(seal__in=seals.values()).values_list("seal", flat=True))
        shown["title"] = f"Payouts of {self.job} {period}"
        shown["periods"] = [(name, seal in approved) for name, seal in seals.items()]
        return self._respond(request, status, shown)

    def _respond(self, request: HttpRequest, status: HTTPStatus, shown: Mapping[str, object]) -> HttpResponse:
        context = {**self.admin_site.each_context(request), **shown}
        request.current_app = self.admin_site.name
        response = render(request, "leasehold/approval.html", context, status=status)
        response["X-Frame-Options"] = "DENY"
        return response
