"""manage.py erase_files: removes files at once."""

from argparse import ArgumentParser
from typing import Any

from django.core.management import CommandError

from leasehold import Deleter
from leasehold.django import _files
from leasehold.django._storages import locate
from leasehold.django.management import FileCommand


class Command(FileCommand):
    help = "Deletes these files and their quarantined copies now, even if they are in use. It cannot be undone."

    def add_arguments(self, parser: ArgumentParser) -> None:
        super().add_arguments(parser)
        parser.add_argument("keys", nargs="+", metavar="KEY", help="as in the report, such as default:documents/a.pdf")
        parser.add_argument("--actor", required=True, help="who asks for it")
        parser.add_argument("--reason", required=True)

    def run(self, kind: str, handler: Deleter, options: dict[str, Any]) -> None:
        failures = 0
        keys = options["keys"]
        try:
            for key in keys:  # One malformed key stops the command before it has erased anything.
                locate(key)
            for key in keys:
                finding = handler.erase(kind, key, actor=options["actor"], reason=options["reason"])
                self.stdout.write(str(finding))
                if finding.type == "failed":
                    failures += 1
        except (_files.BadKey, ValueError) as error:
            raise CommandError(str(error)) from error
        if failures:
            raise CommandError(f"{failures} of {len(keys)} erasures have failed")
