"""Runs the service of docs/cleanup-django.md and its worker, or creates its tables. file_service.py lists the calls."""

import importlib
import json
import os
import sys
import threading

import django
from django.conf import settings
from django.core.management import call_command
from django.db import transaction

settings.configure(DATABASES={"default": json.loads(os.environ["DATABASE"])}, INSTALLED_APPS=["files"])
django.setup()
service = importlib.import_module("files.service")


def call(verb: str, *words: str) -> None:
    if verb == "atomic":
        with transaction.atomic():
            call(*words)
    elif verb == "upload":
        service.upload(int(words[0]), words[1], bytes(int(words[2])))
    else:
        getattr(service, verb)(*words)


def answer() -> None:
    print("answer ready", flush=True)
    for line in sys.stdin:
        try:
            call(*line.split())
            print("answer ok", flush=True)
        except Exception as error:
            print(f"answer {error!r}", flush=True)


if sys.argv[1:] == ["migrate"]:
    call_command("migrate", run_syncdb=True)
else:
    threading.Thread(target=answer, daemon=True).start()
    service.work()
