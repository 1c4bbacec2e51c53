"""manage.py leasehold_workers: one process for the application's senders and deleters."""

import functools
from argparse import ArgumentParser
from collections.abc import Callable
from typing import Any

from django.conf import settings
from django.core.management import BaseCommand, CommandError
from django.utils.module_loading import import_string

from leasehold import Client, LeaseError
from leasehold._link.disabled import require_enabled
from leasehold._worker import serve_all
from leasehold.django import _files, deleter

_NOTHING = (
    "there is nothing to serve: name a Sender in the setting LEASEHOLD_WORKERS, as in "
    '{"transfers": "shop.transfers.sender"}, or call leasehold.django.register in your models.py'
)


class Command(BaseCommand):  # type: ignore[misc]
    help = "Serves the handlers of LEASEHOLD_WORKERS, and deletes the registered models' unused files, until SIGTERM."

    def add_arguments(self, parser: ArgumentParser) -> None:
        parser.add_argument("kinds", nargs="*", metavar="KIND", help="serve only these kinds (default: all)")
        parser.add_argument("--concurrency", type=int, default=8, help="the number of threads for each kind (8)")
        parser.add_argument("--until-idle", type=float, metavar="SECONDS", help="exit after so long without work")

    def handle(self, *_: object, **options: Any) -> None:
        handlers, threads = _handlers(), options["concurrency"]
        if not handlers:
            raise CommandError(_NOTHING)
        if unknown := set(options["kinds"]) - set(handlers):
            raise CommandError(f"no handler has the kind {min(unknown)}; there are {', '.join(sorted(handlers))}")
        chosen = {kind: handlers[kind]() for kind in options["kinds"] or handlers}
        client_options = getattr(settings, "LEASEHOLD_CLIENT", {})
        try:
            require_enabled(client_options.get("enabled"))
            with Client(**client_options) as client:
                workers = [client.worker(kind, one, concurrency=threads) for kind, one in chosen.items()]
                self.stdout.write(f"serving {', '.join(chosen)}")
                serve_all(workers, options["until_idle"])
        except LeaseError as error:
            raise CommandError(f"the workers have stopped: {error}") from error


def _handlers() -> dict[str, Callable[[], Any]]:
    """By kind. A handler is imported only if it is served. The setting may replace a database's deleter."""
    aliases = filter(_files.has_outbox, _files.databases() if _files.delays else ())
    handlers: dict[str, Callable[[], Any]] = {
        _files.outbox_of(alias).kind: functools.partial(deleter, alias) for alias in aliases
    }
    for kind, path in getattr(settings, "LEASEHOLD_WORKERS", {}).items():
        handlers[kind] = functools.partial(_import, kind, path)
    return handlers


def _import(kind: str, path: str) -> Any:
    try:
        return import_string(path)
    except ImportError as error:
        raise CommandError(f"LEASEHOLD_WORKERS cannot be imported for the kind {kind}: {error}") from error
