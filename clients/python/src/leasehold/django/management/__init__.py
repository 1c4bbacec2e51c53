"""What the commands share."""

from argparse import ArgumentParser
from typing import Any

from django.core.management import BaseCommand, CommandError
from django.db import connections

from leasehold import Deleter, LeaseError
from leasehold.django import _files, deleter


class FileCommand(BaseCommand):  # type: ignore[misc]
    def add_arguments(self, parser: ArgumentParser) -> None:
        parser.add_argument("--database", choices=list(connections), help="needed if the models are in several")

    def handle(self, *_: object, **options: Any) -> None:
        aliases = [options["database"]] if options["database"] else _files.databases()
        if not _files.delays:
            raise CommandError("no model is registered: call leasehold.django.register in your models.py")
        if len(aliases) > 1:
            raise CommandError(f"run this for each of {', '.join(aliases)}, and name it with --database")
        if not _files.has_outbox(aliases[0]):
            raise CommandError(f"the database {aliases[0]} can have no outbox: use PostgreSQL, MySQL or MariaDB")
        try:
            self.run(_files.outbox_of(aliases[0]).kind, deleter(aliases[0]), options)
        except LeaseError as error:
            raise CommandError(str(error)) from error

    def run(self, kind: str, handler: Deleter, options: dict[str, Any]) -> None:
        raise NotImplementedError
