import json
import os

import leasehold

DATABASES = {"default": json.loads(os.environ["DATABASE"])}
INSTALLED_APPS = ["leasehold.django", "files"]
DEFAULT_AUTO_FIELD = "django.db.models.BigAutoField"
BUCKET = {"bucket_name": "files", "endpoint_url": os.environ["AWS_ENDPOINT_URL"]}
STORAGES = {"default": {"BACKEND": "storages.backends.s3.S3Storage", "OPTIONS": BUCKET}}

exec(os.environ.get("PAGE_SETTINGS", ""), page := {"os": os})
globals().update({name: value for name, value in page.items() if name.startswith("LEASEHOLD")})
for verb, name in (one.split("=") for one in os.environ.get("ADVICE", "").split()):
    if verb == "keep":
        page["LEASEHOLD_FILES_KEEP"].append(name)
    else:
        page["LEASEHOLD_FILES_COLUMNS"].append(leasehold.Column(name, contains=verb == "contains"))
