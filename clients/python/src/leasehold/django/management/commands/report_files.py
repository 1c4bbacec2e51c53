"""manage.py report_files: compares the storages with the database."""

from argparse import ArgumentParser
from typing import Any

from leasehold import Deleter
from leasehold.django import _files
from leasehold.django.management import FileCommand


class Command(FileCommand):
    help = (
        "Lists the queued files with their verdicts, orphans, missing files, and other columns that name files. "
        "It changes nothing without --queue."
    )

    def add_arguments(self, parser: ArgumentParser) -> None:
        super().add_arguments(parser)
        parser.add_argument("--queue", metavar="PREFIX", help="queue the old orphans whose names begin so; '' for all")

    def run(self, kind: str, handler: Deleter, options: dict[str, Any]) -> None:
        def progress(text: str) -> None:
            if options["verbosity"]:
                self.stderr.write(text, style_func=str)

        delay = max(_files.delays.values())
        for finding in handler.report(kind, queue=options["queue"], delay=delay, progress=progress):
            self.stdout.write(str(finding))
