"""A user's test of that model, in unittest's style."""

from django.core.files.base import ContentFile
from django.test import TestCase
from files.models import Document

from leasehold.django import deleter
from leasehold.testing import Kit


class FileTest(TestCase):
    def test_the_file_goes_with_its_row(self):
        with Kit() as kit:
            document = Document.objects.create(file=ContentFile(b"text", "a.txt"))
            document.delete()
            kit.work("files", deleter())
        self.assertFalse(document.file.storage.exists(document.file.name))
