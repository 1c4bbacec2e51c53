"""manage.py claim_store: lets this database's workers delete in the storages."""

from argparse import ArgumentParser
from typing import Any

from leasehold import Deleter
from leasehold import _messages as messages
from leasehold.django.management import FileCommand


class Command(FileCommand):
    help = (
        "Makes this database the owner of the storages, as after a move or a restore. "
        "Never run it in a copy that uses production's storage."
    )

    def add_arguments(self, parser: ArgumentParser) -> None:
        super().add_arguments(parser)
        parser.add_argument("--share", action="store_true", help="the present owners remain, as another application")

    def run(self, kind: str, handler: Deleter, options: dict[str, Any]) -> None:
        handler.claim_store(share=options["share"])
        self.stdout.write(messages.STORE_CLAIMED())
