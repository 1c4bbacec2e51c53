# mypy: allow-untyped-decorators
"""The shop's API. It has no logins, so it must listen only on loopback.

In your application, require a permission for each view, and take the approver from request.user. Whoever can approve a
month or change an account decides where your money goes.
"""

import json

from django.core.files.base import ContentFile
from django.http import Http404, HttpRequest, HttpResponse, JsonResponse
from django.shortcuts import get_object_or_404
from django.views.decorators.http import require_GET, require_http_methods, require_POST

import leasehold
from shop.models import Approval, Seller


def sealed_list(period: str) -> leasehold.SealedList:
    with leasehold.Client() as client:
        sealed = client.sealed_list("royalties", period)
    if sealed is None:
        raise Http404(f"{period} has not finished")
    return sealed


@require_GET
def payouts(request: HttpRequest, period: str) -> HttpResponse:
    sealed = sealed_list(period)
    summary = {"seal": sealed.seal, "payees": sealed.payees, "totals": sealed.totals}
    lists = {"largest": sealed.largest(10), "negatives": sealed.negatives}
    return JsonResponse(summary | {name: [one._asdict() for one in listed] for name, listed in lists.items()})


@require_POST
def approve(request: HttpRequest, period: str) -> HttpResponse:
    try:
        given = json.loads(request.body)
        seal, approver = given["seal"], given["approver"]
    except (ValueError, KeyError, TypeError):
        return JsonResponse({"error": "send JSON with seal and approver"}, status=400)
    if seal != sealed_list(period).seal:
        return JsonResponse({"error": "the amounts have changed; read the list again"}, status=409)
    Approval.objects.get_or_create(period=period, seal=seal, defaults={"approver": approver})
    return HttpResponse(status=204)


@require_http_methods(["PUT"])
def account(request: HttpRequest, seller_id: int) -> HttpResponse:
    seller = get_object_or_404(Seller, id=seller_id)
    seller.account = request.body.decode(errors="replace").strip()
    if not 0 < len(seller.account) <= Seller.account.field.max_length:
        return JsonResponse({"error": "send the account as the body"}, status=400)
    seller.save(update_fields=["account"])
    return HttpResponse(status=204)


@require_http_methods(["PUT", "DELETE"])
def picture(request: HttpRequest, seller_id: int) -> HttpResponse:
    seller = get_object_or_404(Seller, id=seller_id)
    seller.picture = ContentFile(request.body, "picture") if request.method == "PUT" else ""
    seller.save(update_fields=["picture"])  # queues the old file in the same transaction
    return HttpResponse(status=204)
