"""Runs the code of trash-django.md and its worker, or creates its tables. file_service.py lists the calls."""

import importlib
import sys

import django
from calls import answer_in_background
from django.core.management import call_command
from django.db import transaction

django.setup()
service = importlib.import_module("files.service")


def call(verb: str, *words: str) -> None:
    if verb == "atomic":
        with transaction.atomic():
            call(*words)
    elif verb == "upload":
        service.upload(int(words[0]), words[1], bytes(int(words[2])))
    else:
        getattr(service, verb)(int(words[0]), words[1])


if sys.argv[1:] == ["migrate"]:
    call_command("migrate", run_syncdb=True)
else:
    answer_in_background(call)
    service.work()
