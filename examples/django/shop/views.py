# mypy: allow-untyped-decorators
"""The sellers' API. The example has no logins for sellers, so it must listen only on loopback.

In your application, let only the seller call these views. A caller who can change an account decides where money goes.
"""

from django.core.files.base import ContentFile
from django.http import HttpRequest, HttpResponse, JsonResponse
from django.shortcuts import get_object_or_404
from django.views.decorators.csrf import csrf_exempt
from django.views.decorators.http import require_http_methods

from shop.models import Seller


@csrf_exempt
@require_http_methods(["PUT"])
def account(request: HttpRequest, seller_id: int) -> HttpResponse:
    seller = get_object_or_404(Seller, id=seller_id)
    seller.account = request.body.decode(errors="replace").strip()
    if not 0 < len(seller.account) <= Seller.account.field.max_length:
        return JsonResponse({"error": "send the account as the body"}, status=400)
    seller.save(update_fields=["account"])
    return HttpResponse(status=204)


@csrf_exempt
@require_http_methods(["PUT", "DELETE"])
def picture(request: HttpRequest, seller_id: int) -> HttpResponse:
    seller = get_object_or_404(Seller, id=seller_id)
    seller.picture = ContentFile(request.body, "picture") if request.method == "PUT" else ""
    seller.save(update_fields=["picture"])  # queues the old file in the same transaction
    return HttpResponse(status=204)
