"""Tests of ApprovalAdmin, which run in a copy of examples/django on SQLite."""

from datetime import date, datetime
from decimal import Decimal

import pytest
from django.contrib import admin
from django.contrib.auth.models import Permission, User
from django.core.exceptions import ImproperlyConfigured
from django.db import connection
from django.test import Client
from django.utils import timezone
from shop.admin import RoyaltiesAdmin
from shop.jobs import settle_royalties
from shop.models import Approval, Sale, Seller
from shop.payday import is_due
from shop.transfers import release_royalties

import leasehold

PAGE = "/admin/shop/approval/"


def logged_in(name, permission, **options):
    user = User.objects.create_user(name, is_staff=True)
    user.user_permissions.add(Permission.objects.get(codename=permission))
    client = Client(**options)
    client.force_login(user)
    return client


def settle_june(leasehold_kit):
    seller = Seller.objects.create(name="<b>", rate=Decimal("0.7"))
    Sale.objects.create(seller=seller, amount=1000, booked_at="2026-06-15T12:00+09:00")
    leasehold_kit.set_time(datetime.fromisoformat("2026-07-02T00:00+09:00"))
    settle_royalties()


@pytest.mark.parametrize(
    ("option", "value"),
    [("job", ""), ("permission", ""), ("permission", "add_approval"), ("read_permission", "view"), ("approvals", 0)],
)
def test_page__refuses_to_start_without_its_options(option, value):
    with pytest.raises(ImproperlyConfigured, match=f"as in {option} ="):
        admin.AdminSite().register(Approval, RoyaltiesAdmin, **{option: value})


@pytest.mark.django_db(transaction=True)
def test_page__lets_only_the_named_permission_approve_the_seal_that_it_shows(leasehold_kit, monkeypatch, settings):
    monkeypatch.setattr(RoyaltiesAdmin, "permission", "auth.view_group")
    settings.MIDDLEWARE = [name for name in settings.MIDDLEWARE if "csrf" not in name]
    settle_june(leasehold_kit)
    ann = logged_in("ann", "view_group")
    assert PAGE in ann.get("/admin/").text
    shown = ann.get(PAGE)
    assert "&lt;b&gt;" in shown.text and "<b>" not in shown.text

    form = {"seal": shown.context["review"].seal}
    assert "login" in Client().post(PAGE, form).url
    assert logged_in("bob", "add_approval").post(PAGE, form).status_code == 403
    assert logged_in("cy", "view_group", enforce_csrf_checks=True).post(PAGE, form).status_code == 403
    assert ann.post(PAGE, {"seal": "older"}).status_code == 409
    assert ann.get(PAGE, {"download": "older"}).status_code == 409
    assert ann.get(PAGE, {"download": form["seal"]}).status_code == 200
    as_new = form | {"_saveasnew": "1", "period": "2026-06", "approver": "bob"}
    assert ann.post("/admin/shop/approval/1/change/", as_new).status_code == 403
    assert not Approval.objects.exists()

    assert "Approved by ann" in ann.post(PAGE, form, follow=True).text
    assert "Approved by ann" in logged_in("di", "view_group").post(PAGE, form, follow=True).text

    reader, withdrawal = logged_in("ed", "view_approval"), form | {"withdraw": "1"}
    assert "Approved by ann" in reader.get(PAGE).text and 'id="withdraw"' not in reader.get(PAGE).text
    assert reader.post(PAGE, withdrawal).status_code == 403
    assert logged_in("fay", "view_user").get(PAGE).status_code == 403
    assert ann.post(PAGE, withdrawal).status_code == 302
    assert release_royalties() is leasehold.Outcome.NOT_READY
    ann.post(PAGE, form)
    assert release_royalties() is leasehold.Outcome.FINISHED
    assert ann.post(PAGE, withdrawal).status_code == 409 and Approval.objects.exists()


@pytest.mark.django_db(transaction=True)
def test_manuals_payday(leasehold_kit, monkeypatch):
    settle_june(leasehold_kit)
    with leasehold.Client() as client:
        result = client.result_of("royalties", "2026-06")
    monkeypatch.setattr(timezone, "localdate", lambda: date(2026, 7, 25))
    assert not is_due(result)
    logged_in("ann", "add_approval").post(PAGE, {"seal": result.seal})
    assert is_due(result)
    monkeypatch.setattr(timezone, "localdate", lambda: date(2026, 7, 24))
    assert not is_due(result)


@pytest.mark.django_db(transaction=True)
def test_page__names_a_database_error(leasehold_kit):
    settle_june(leasehold_kit)
    with connection.cursor() as cursor:
        cursor.execute("ALTER TABLE payout RENAME TO renamed")
        shown = logged_in("ann", "add_approval").get(PAGE)
        cursor.execute("ALTER TABLE renamed RENAME TO payout")
    assert shown.status_code == 500 and "Show this error to an operator: no such table" in shown.text


def test_setting__disables_the_jobs_own_client(settings):
    settings.LEASEHOLD_ENABLED = False
    assert settle_royalties() is leasehold.Outcome.STOPPED
