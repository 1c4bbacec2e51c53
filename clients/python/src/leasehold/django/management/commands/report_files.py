"""manage.py report_files: compares the storages with the database."""

import sys
from argparse import ArgumentParser
from typing import Any

from leasehold import Deleter
from leasehold import _messages as messages
from leasehold._files.short_report import shorten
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
        parser.add_argument("--all", action="store_true", help="list every derived file, such as a thumbnail")
        parser.add_argument("--noinput", "--no-input", action="store_true", help="do not ask first on a terminal")

    def run(self, kind: str, handler: Deleter, options: dict[str, Any]) -> None:
        def progress(text: str) -> None:
            if options["verbosity"] and self.stderr.isatty():
                self.stderr.write(text, style_func=str)

        def confirm(count: int) -> bool:
            if options["noinput"] or not (sys.stdin and sys.stdin.isatty() and self.stderr.isatty()):
                return True
            self.stdout.flush()
            self.stderr.write(messages.QUEUE_QUESTION(count), style_func=str, ending=" ")
            self.stderr.flush()
            return sys.stdin.readline().strip().lower() in ("y", "yes")

        is_redirected = self.stderr.isatty() and not self.stdout.isatty()
        delay = max(_files.delays.values())
        findings = handler.report(kind, queue=options["queue"], delay=delay, progress=progress, confirm=confirm)
        if not options["all"]:
            findings = shorten(findings, "--all")
        for finding in findings:
            self.stdout.write(str(finding))
            if finding.type == "folder" and options["queue"] is not None and is_redirected:
                self.stderr.write(str(finding), style_func=str)  # The operator needs these lines for the question.
