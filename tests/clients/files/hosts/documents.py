"""An application with document_model.py and the settings of cleanup-django.md, and its worker.

file_service.py lists the calls.
"""

import os
import sys

import django
from calls import answer_in_background
from django.apps import apps
from django.core.files.base import ContentFile
from django.core.management import call_command, execute_from_command_line
from django.db import transaction

from leasehold.django import register

django.setup()
Document = apps.get_model("files.Document")


@transaction.atomic
def call(verb, *words):
    if verb == "clear":
        Document.objects.all().delete()
        return
    document = Document.objects.select_for_update().filter(id=words[0]).first() or Document(id=int(words[0]))
    if verb == "drop":
        document.delete()
        return
    document.file = ContentFile(b"text", words[1]) if verb == "put" else words[1]
    document.save()
    if verb == "link" and not document.file.storage.exists(words[1]):
        raise FileNotFoundError("gone")


if sys.argv[1:]:
    register(Document, delay=float(os.environ.get("DELAY", "604800")))
    execute_from_command_line()
else:
    answer_in_background(call)
    call_command("leasehold_workers")
