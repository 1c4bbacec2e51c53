"""manage.py delete_files: the worker for the registered models."""

from argparse import ArgumentParser
from typing import Any

from django.conf import settings
from django.core.management import CommandError

from leasehold import Client, Deleter, LeaseError
from leasehold._link.disabled import require_enabled
from leasehold.django.management import FileCommand


class Command(FileCommand):
    help = "Deletes the files that the registered models no longer use, until SIGTERM. report_files finds orphans."

    def add_arguments(self, parser: ArgumentParser) -> None:
        super().add_arguments(parser)
        parser.add_argument("--concurrency", type=int, default=4, help="the number of threads (default: 4)")
        parser.add_argument("--until-idle", type=float, metavar="SECONDS", help="exit after so long without work")

    def run(self, kind: str, handler: Deleter, options: dict[str, Any]) -> None:
        client_options = getattr(settings, "LEASEHOLD_CLIENT", {})
        try:
            require_enabled(client_options.get("enabled"))
            with Client(**client_options) as client:
                worker = client.worker(kind, handler, concurrency=options["concurrency"])
                worker.serve(until_idle=options["until_idle"])
        except LeaseError as error:
            raise CommandError(f"the worker for the kind {kind} has stopped: {error}") from error
        counts = handler.counts
        names = ["deleted", "kept", "unknown", "failed"]
        if handler._quarantine is not None:
            names += ["quarantined", "restored"]
        self.stdout.write(", ".join(f"{counts[name]} {name}" for name in names))
