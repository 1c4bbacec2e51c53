"""manage.py delete_files: the worker for the registered models."""

from argparse import ArgumentParser
from typing import Any

from django.conf import settings
from django.core.management import BaseCommand, CommandError
from django.db import connections

from leasehold import Client, LeaseError
from leasehold.django import _files, deleter


class Command(BaseCommand):  # type: ignore[misc]
    help = "Deletes the files that the registered models no longer use, until SIGTERM."

    def add_arguments(self, parser: ArgumentParser) -> None:
        parser.add_argument("--database", choices=list(connections), help="needed if the models are in several")
        parser.add_argument("--concurrency", type=int, default=4, help="the number of threads (default: 4)")
        parser.add_argument("--until-idle", type=float, metavar="SECONDS", help="exit after so long without work")

    def handle(self, *_: object, **options: Any) -> None:
        aliases = [options["database"]] if options["database"] else _files.databases()
        if not _files.delays:
            raise CommandError("no model is registered: call leasehold.django.register in your models.py")
        if len(aliases) > 1:
            raise CommandError(f"run one worker for each of {', '.join(aliases)}, and name it with --database")
        if not _files.has_outbox(aliases[0]):
            raise CommandError(f"the database {aliases[0]} can have no outbox: use PostgreSQL, MySQL or MariaDB")
        kind, handler = _files.outbox_of(aliases[0]).kind, deleter(aliases[0])
        try:
            with Client(**getattr(settings, "LEASEHOLD_CLIENT", {})) as client:
                worker = client.worker(kind, handler, concurrency=options["concurrency"])
                worker.serve(until_idle=options["until_idle"])
        except LeaseError as error:
            raise CommandError(f"the worker for the kind {kind} has stopped: {error}") from error
        counts = handler.counts
        self.stdout.write(", ".join(f"{counts[name]} {name}" for name in ("deleted", "kept", "unknown", "failed")))
