"""The approval page for Django's admin. Importing this module registers nothing."""

import tempfile
from collections.abc import Mapping
from http import HTTPStatus
from typing import Any
from urllib.parse import urlencode
from uuid import UUID

from django.apps import apps
from django.contrib import admin
from django.core.exceptions import ImproperlyConfigured, PermissionDenied
from django.db import DatabaseError, router, transaction
from django.http import FileResponse, HttpRequest, HttpResponse, HttpResponseRedirect
from django.shortcuts import render

from .. import _messages as messages
from .._books import Books
from .._errors import LeaseError
from .._link.kafka import log
from .._money import page_rules
from .._money.review import Review
from .._money.sealed_periods import SealedPeriods

__all__ = ["ApprovalAdmin"]


class ApprovalAdmin(admin.ModelAdmin):  # type: ignore[misc]
    """Shows a job's sealed periods in place of the model's list, and stores each approval as a row.

    Register a subclass for your own model. The model needs the fields `seal`, of 64 characters, and `approver`, which
    is a text or a foreign key to the user. A field `period` gets the period's name. Other fields need defaults.
    """

    job = ""
    """The name of the sealed job. It is required."""
    permission = ""
    """What a user needs to approve a period or to withdraw an approval, such as "shop.add_approval". It is required."""
    read_permission = ""
    """Lets a user only read and download, such as "shop.view_approval"."""
    approvals = 1
    """How many people must approve a seal. The release waits for all of them."""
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

    def payee_names(self, payees: list[str]) -> Mapping[Any, Any]:
        """Override this to show names. It gets at most 500 payees, and returns the name of each that has one."""
        return {}

    def has_view_permission(self, request: HttpRequest, obj: object = None) -> bool:
        return any(request.user.has_perm(name) for name in (self.permission, self.read_permission) if name)

    def has_module_permission(self, request: HttpRequest) -> bool:
        return self.has_view_permission(request)

    def has_add_permission(self, request: HttpRequest) -> bool:
        return False  # Django's "save as new" would store any seal, under any approver's name.

    def has_change_permission(self, request: HttpRequest, obj: object = None) -> bool:
        return False  # An edited seal would approve a list that nobody has seen.

    def has_delete_permission(self, request: HttpRequest, obj: object = None) -> bool:
        return False  # A deletion could race with the release.

    def change_view(self, request: HttpRequest, *args: Any, **kwargs: Any) -> HttpResponse:
        if request.method == "POST":
            raise PermissionDenied
        return super().change_view(request, *args, **kwargs)

    def add_view(self, request: HttpRequest, form_url: str = "", extra_context: object = None) -> HttpResponse:
        return self.changelist_view(request)

    def changelist_view(self, request: HttpRequest, extra_context: object = None) -> HttpResponse:
        is_post = request.method == "POST"
        if not (request.user.has_perm(self.permission) if is_post else self.has_view_permission(request)):
            raise PermissionDenied
        try:
            return self._answer(request)
        except (DatabaseError, LeaseError) as error:
            log.exception("the approval page of %s has failed", self.job)
            shown = {"title": f"Payouts of {self.job}", "error": messages.PAGE_FAILED(error)}
            return self._respond(request, HTTPStatus.INTERNAL_SERVER_ERROR, shown)

    def _find_missing(self) -> str | None:
        if not self.job or "/" in self.job:
            return 'the name of its job, without a slash, as in job = "royalties"'
        if not isinstance(self.permission, str) or "." not in self.permission:
            return f'a permission, as in permission = "{self.opts.app_label}.add_{self.opts.model_name}"'
        if not isinstance(self.read_permission, str) or (self.read_permission and "." not in self.read_permission):
            return f'a whole name, as in read_permission = "{self.opts.app_label}.view_{self.opts.model_name}"'
        if not isinstance(self.approvals, int) or self.approvals < 1:
            return "at least one approver, as in approvals = 2"
        if not {"seal", "approver"} <= self._fields.keys():
            return f"the fields seal and approver in {self.opts.label}"
        if not apps.is_installed("leasehold.django"):
            return '"leasehold.django" in INSTALLED_APPS'
        return None

    def _answer(self, request: HttpRequest) -> HttpResponse:
        periods, review = self._open(request)
        if request.method == "POST":
            is_withdrawal = "withdraw" in request.POST
            decide = self._withdraw if is_withdrawal else self._approve
            if review.seal and request.POST.get("seal") == review.seal and decide(request, review):
                return HttpResponseRedirect("?" + urlencode({"period": review.period}))
            error = messages.PAGE_NOT_WITHDRAWN() if is_withdrawal else messages.PAGE_NOT_APPROVED()
            return self._render(request, *self._open(request), error)
        if "download" in request.GET:
            file = self._download(review) if review.seal and request.GET["download"] == review.seal else None
            return file or self._render(request, periods, review, messages.PAGE_NOT_DOWNLOADED())
        return self._render(request, periods, review, None)

    def _open(self, request: HttpRequest) -> tuple[SealedPeriods, Review]:
        periods = SealedPeriods(self.database, f"{self.kind}/{self.job}", self._read_approvers, self.approvals)
        review = Review(
            periods,
            request.GET.get("period") or periods.choose(),
            user=request.user.get_username(),
            currency=self.currency,
            find_names=self._find_names,
            payee=request.GET.get("payee", "").replace("\0", "").strip(),
        )
        return periods, review

    def _rows_of(self, seal: str) -> Any:
        """A replica could lack an approval, or still have one that is withdrawn."""
        return self.model._default_manager.using(router.db_for_write(self.model)).filter(seal=seal)

    def _read_approvers(self, seal: str) -> list[str]:
        approvers = (row.approver for row in self._rows_of(seal))
        return sorted({one.get_username() if hasattr(one, "get_username") else str(one) for one in approvers})

    def _find_names(self, payees: list[str]) -> Mapping[Any, Any]:
        """On MySQL and SQLite, Django stores a UUID without its hyphens, so that is the sealed payee."""
        # A failed query must end neither of the transactions that the page still needs.
        with transaction.atomic(using=self.database), transaction.atomic(using=router.db_for_read(self.model)):
            names = dict(self.payee_names(payees))
        return names | {key.hex: name for key, name in names.items() if isinstance(key, UUID)}

    def _approve(self, request: HttpRequest, review: Review) -> bool:
        values = {"approver": request.user if self._fields["approver"].is_relation else request.user.get_username()}
        if "period" in self._fields:
            values["period"] = review.period

        def store() -> None:
            approval = self.model._default_manager.create(seal=review.seal, **values)
            self.log_addition(request, approval, f"Approved {self.job}/{review.period}.")

        def record(driver: Any, approvers: str) -> None:
            Books(self.job, kind=self.kind).record_approval(driver, review.period, review.seal, approvers)

        return review.approve(request.POST.get("accounts", ""), store, record)

    def _withdraw(self, request: HttpRequest, review: Review) -> bool:
        def delete() -> None:
            for approval in self._rows_of(review.seal):
                message = f"Withdrew the approval of {self.job}/{review.period} by {approval.approver}."
                self.log_change(request, approval, message)
                approval.delete()

        return review.withdraw(delete)

    def _download(self, review: Review) -> HttpResponse | None:
        file = tempfile.TemporaryFile()  # The response closes it.
        if not review.write_csv(file):
            file.close()
            return None
        file.seek(0)
        name = f"{self.job}-{review.period}.csv"
        return FileResponse(file, as_attachment=True, filename=name, content_type="text/csv; charset=utf-8")

    def _render(self, request: HttpRequest, periods: SealedPeriods, review: Review, error: str | None) -> HttpResponse:
        shown = {
            "title": f"Payouts of {self.job} {review.period}",
            "error": error,
            "review": review,
            "view": review.describe(),
            "periods": [(name, periods.label_of(name).text) for name in reversed(periods.names)],
            "may_decide": request.user.has_perm(self.permission),
        }
        status = HTTPStatus.OK if review.period in periods.names else HTTPStatus.NOT_FOUND
        return self._respond(request, HTTPStatus.CONFLICT if error else status, shown)

    def _respond(self, request: HttpRequest, status: HTTPStatus, shown: Mapping[str, object]) -> HttpResponse:
        context = {**self.admin_site.each_context(request), "style": page_rules.STYLE, **shown}
        request.current_app = self.admin_site.name
        response = render(request, "leasehold/approval.html", context, status=status)
        response["X-Frame-Options"] = "DENY"
        return response
