"""manage.py restore_files: brings files back from the quarantine."""

from argparse import ArgumentParser
from typing import Any

from django.core.management import CommandError

from leasehold import Deleter
from leasehold.django.management import FileCommand


class Command(FileCommand):
    help = "Brings back every quarantined file that is in use, and those that you name."

    def add_arguments(self, parser: ArgumentParser) -> None:
        super().add_arguments(parser)
        parser.add_argument("keys", nargs="*", metavar="KEY", help="as in the report, such as default:documents/a.pdf")

    def run(self, kind: str, handler: Deleter, options: dict[str, Any]) -> None:
        findings = handler.restore(kind, options["keys"])
        for finding in findings:
            self.stdout.write(str(finding))
        if not findings:
            self.stderr.write("No declared column names a quarantined file. Give its key, or see report_files.")
        if failures := sum(finding.type == "failed" for finding in findings):
            raise CommandError(f"{failures} of {len(findings)} files were not restored")
