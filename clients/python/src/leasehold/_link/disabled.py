"""The switch for a machine without Leasehold, and the link of a client that is switched off."""

import os
import sys
import time
from typing import Any

from .. import _messages as messages
from .._errors import LeaseError
from .kafka import Kafka, log
from .link import TICK_S, Link

SETTING = "LEASEHOLD_ENABLED"
_VALUES = dict.fromkeys(("true", "on", "yes", "1"), True) | dict.fromkeys(("false", "off", "no", "0"), False)


def is_enabled(argument: bool | None) -> bool:
    """The client's argument decides, then Django's setting, and then the environment."""
    value: object = argument
    django = sys.modules.get("django.conf")
    if value is None and django and django.settings.configured:
        value = getattr(django.settings, SETTING, None)
    if value is None:
        value = os.environ.get(SETTING) or True
    if str(value).lower() not in _VALUES:
        raise ValueError(f"invalid {SETTING} {value!r}: it must be true or false")
    return _VALUES[str(value).lower()]


def require_enabled(argument: bool | None) -> None:
    if not is_enabled(argument):
        raise LeaseError(messages.DISABLED(SETTING))


class DisabledLink(Link):
    """Opens no connection, and fails each command at once."""

    def _connect(self, kafka: Kafka) -> tuple[Any, Any]:
        log.warning(messages.DISABLED(SETTING))
        return _NoConnection(), _NoConnection()

    def _note(self, error: object) -> None:
        """The command's caller gets the error, and no retry can help."""


class _NoConnection:
    """Stands for both the producer and the reader."""

    def is_following(self, topic: str, subject: str) -> bool:
        return False

    def follow(self, topic: str, subject: str) -> None:
        raise LeaseError(messages.DISABLED(SETTING))

    def poll(self, timeout: float = TICK_S) -> list[object]:
        time.sleep(timeout)
        return []

    def close(self, *_: object) -> None:
        pass

    drop_idle = serve_lookups = purge = close
