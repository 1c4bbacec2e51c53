"""An application with files, for test_django_files.py."""

import json
import os

DATABASES = json.loads(os.environ["DATABASES"])
DATABASES["replica"] = DATABASES["default"] | {"TEST": {"MIRROR": "default"}}
INSTALLED_APPS = ["leasehold.django", "archive", "setup"]
MEDIA_ROOT = os.path.join(os.environ["STORES"], "media")
LEASEHOLD_FILES_QUARANTINE = None  # The tests of the quarantine switch it on.
DEFAULT_AUTO_FIELD = "django.db.models.BigAutoField"
