import pytest
from django.core.files.base import ContentFile
from django.core.files.storage import default_storage

from leasehold.django import deleter
from leasehold.testing import Kit
from shop.models import Seller

pytestmark = pytest.mark.django_db


def test_a_picture_goes_with_its_last_seller(leasehold_kit: Kit) -> None:
    first = Seller.objects.create(rate=1, picture=ContentFile(b"picture", "a.png"))
    second = Seller.objects.create(rate=1, picture=first.picture.name)

    first.delete()
    leasehold_kit.work("files", deleter())
    assert default_storage.exists(second.picture.name)

    second.delete()
    leasehold_kit.work("files", deleter())
    assert not default_storage.exists(second.picture.name)
