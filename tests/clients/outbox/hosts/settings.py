import json
import os

DATABASES = {"default": json.loads(os.environ["DATABASE"])}
INSTALLED_APPS = ["leasehold.django", "files"]
DEFAULT_AUTO_FIELD = "django.db.models.BigAutoField"
STORAGES = {"default": {"BACKEND": "bucket.Bucket"}}
