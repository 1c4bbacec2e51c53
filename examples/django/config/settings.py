"""Everything that differs between installations comes from the environment. README.md lists the variables."""

import os
from pathlib import Path
from urllib.parse import unquote, urlsplit

INSTALLED_APPS = ["shop", "leasehold.django"]
ROOT_URLCONF = "config.urls"
ALLOWED_HOSTS = ["127.0.0.1", "localhost"]
DEFAULT_AUTO_FIELD = "django.db.models.BigAutoField"
USE_TZ = True
TIME_ZONE = "Asia/Seoul"
MEDIA_ROOT = os.environ.get("SHOP_FILES", Path(__file__).resolve().parents[1] / "media")

_url = urlsplit(os.environ["SHOP_DATABASE"])  # postgresql://… or mysql://…
DATABASES = {
    "default": {
        "ENGINE": f"django.db.backends.{_url.scheme}",
        "NAME": unquote(_url.path.removeprefix("/")),
        "USER": unquote(_url.username or ""),
        "PASSWORD": unquote(_url.password or ""),
        "HOST": _url.hostname,
        "PORT": _url.port,
    }
}

# The first month that your earlier code has not paid. Never compute it from today's date.
SHOP_FIRST_MONTH = os.environ.get("SHOP_FIRST_MONTH", "2026-06")
SHOP_BANK_URL = os.environ.get("SHOP_BANK_URL")
LEASEHOLD_WORKERS = {"transfers": "shop.transfers.sender"}

SHOP_FILE_DELAY = int(os.environ.get("SHOP_FILE_DELAY", 7 * 86400))  # seconds until the quarantine
LEASEHOLD_FILES_QUARANTINE = 30 * 86400  # seconds from the quarantine to the purge
LEASEHOLD_FILES_KEEP = ["placeholders/*"]  # files that only code or templates name
LEASEHOLD_FILES_COLUMNS: list[object] = []  # further columns that name files

LOGGING = {
    "version": 1,
    "disable_existing_loggers": False,
    "handlers": {"console": {"class": "logging.StreamHandler"}},
    "root": {"handlers": ["console"], "level": "INFO"},
}
