"""documents.py CALL...: a Django application of release 0.5.0 with a registered model. Its files are in STORE.

A call is ID=FILE, which saves a row; ID=, which deletes it; or `work`, which deletes files until SIGTERM.
"""

import json
import os
import sys

import django
from django.apps import apps
from django.conf import settings
from django.core.management import call_command

settings.configure(
    DATABASES={"default": json.loads(os.environ["DATABASE"])},
    INSTALLED_APPS=["leasehold.django", "archive"],
    MEDIA_ROOT=os.environ["STORE"],
    LEASEHOLD_FILES_KIND="django-files",
)
django.setup()
call_command("migrate", verbosity=0)
documents = apps.get_model("archive.Document").objects
for call in sys.argv[1:]:
    number, _, name = call.partition("=")
    if call == "work":
        call_command("delete_files")
    elif name:
        documents.update_or_create(id=number, defaults={"file": name})
    else:
        documents.filter(id=number).delete()
