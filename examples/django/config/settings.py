"""Everything that differs between installations comes from the environment. README.md lists the variables."""

import os
import secrets
from pathlib import Path
from urllib.parse import unquote, urlsplit

INSTALLED_APPS = [
    "shop",
    "leasehold.django",
    "django.contrib.admin",
    "django.contrib.auth",
    "django.contrib.contenttypes",
    "django.contrib.messages",
    "django.contrib.sessions",
    "django.contrib.staticfiles",
]
MIDDLEWARE = [
    "django.contrib.sessions.middleware.SessionMiddleware",
    "django.middleware.csrf.CsrfViewMiddleware",
    "django.contrib.auth.middleware.AuthenticationMiddleware",
    "django.contrib.messages.middleware.MessageMiddleware",
    "django.middleware.clickjacking.XFrameOptionsMiddleware",
]
TEMPLATES = [
    {
        "BACKEND": "django.template.backends.django.DjangoTemplates",
        "APP_DIRS": True,
        "OPTIONS": {
            "context_processors": [
                "django.template.context_processors.request",
                "django.contrib.auth.context_processors.auth",
                "django.contrib.messages.context_processors.messages",
            ]
        },
    }
]
STATIC_URL = "static/"
SECRET_KEY = os.environ.get("SHOP_SECRET_KEY") or secrets.token_hex(32)  # a random key lasts as long as the process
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
LEASEHOLD_FILES_INTERCEPT = True  # storage.delete() only queues a registered field's file
LEASEHOLD_FILES_KEEP = ["placeholders/*"]  # files that only code or templates name
LEASEHOLD_FILES_COLUMNS: list[object] = []  # further columns that name files

LOGGING = {
    "version": 1,
    "disable_existing_loggers": False,
    "handlers": {"console": {"class": "logging.StreamHandler"}},
    "root": {"handlers": ["console"], "level": "INFO"},
}
