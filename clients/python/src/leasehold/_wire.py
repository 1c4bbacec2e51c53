"""Encoding and limits of commands. A message beyond them would become a dead letter and never get a result."""

import json
import re
from collections.abc import Iterable, Iterator
from datetime import date, time
from decimal import Decimal
from typing import Any
from uuid import UUID

from . import _messages as messages
from ._reason import Reason, shorten

Json = dict[str, Any]

NAME_BYTES = 1200
REASON_CHARACTERS = 500
NUMBER_CHARACTERS = 64
PAYLOAD_BYTES = 65536
# A payload or a list gets part of a message's 32 levels, 20,000 values and 256 KiB. The rest is for other fields.
DEPTH = 16
VALUES = 10000
LIST_BYTES = 180000
ITEMS = 1000

_ENCODER = json.JSONEncoder(ensure_ascii=False, allow_nan=False, separators=(",", ":"))
_NOT_IN_NAMES = re.compile("[\x00-\x1f\x7f-\x9f\ud800-\udfff]")


def encode(value: object) -> bytes:
    try:
        return _ENCODER.encode(value).encode()
    except TypeError:
        return _ENCODER.encode(_plain(value)).encode()


def _plain(value: object) -> object:
    """Decimals become text too, because most readers would round a JSON number to a float."""
    if isinstance(value, dict):
        return {_plain(key): _plain(part) for key, part in value.items()}
    if isinstance(value, list | tuple):
        return tuple(map(_plain, value))
    if isinstance(value, date | time):
        return value.isoformat()
    return str(value) if isinstance(value, Decimal | UUID) else value


def parse_object(text: str | None) -> Json:
    """Empty unless the text is a JSON object."""
    try:
        found = json.loads(text or "")
    except ValueError:
        return {}
    return found if isinstance(found, dict) else {}


def millis(seconds: float | None) -> int | None:
    return None if seconds is None else round(seconds * 1000)


def fields(**values: object) -> Json:
    """Leaves out the fields that are None."""
    return {name: value for name, value in values.items() if value is not None}


def check_name(name: str, limit: int = NAME_BYTES) -> str:
    if _NOT_IN_NAMES.search(name) or not 0 < len(name.encode()) <= limit:
        raise ValueError(messages.NAME_INVALID(repr(name), limit))
    return name


def count_values(value: object, depth: int = DEPTH) -> int:
    if isinstance(value, int) and len(str(value)) > NUMBER_CHARACTERS:
        raise ValueError(f"a number in a payload or result may have at most {NUMBER_CHARACTERS} characters")
    if not isinstance(value, dict | list | tuple):
        return 1
    if depth == 0:
        raise ValueError(f"a payload or result may have at most {DEPTH} levels")
    return 1 + sum(count_values(part, depth - 1) for part in (value.values() if isinstance(value, dict) else value))


def check_payload(payload: Json | None) -> Json | None:
    """Returns a copy, which the caller cannot change before it is sent."""
    if payload is None:
        return None
    if not isinstance(payload, dict):
        raise TypeError(f"a payload or result must be a dict or None, not {type(payload).__name__}")
    if count_values(payload) > VALUES or len(text := encode(payload)) > PAYLOAD_BYTES:
        raise ValueError(f"a payload or result may have at most {PAYLOAD_BYTES} bytes and {VALUES} values")
    if rb"\u0000" in text.replace(rb"\\", b""):
        raise ValueError("a payload or result must not contain the character NUL")
    return dict(json.loads(text))


def reason_of(cause: str | Reason | BaseException) -> str:
    text = str(cause) if isinstance(cause, Reason) else cause
    if not isinstance(text, str):
        text = f"{type(cause).__name__}: {cause}"
    return _NOT_IN_NAMES.sub(" ", shorten(text, REASON_CHARACTERS)).strip() or "no reason given"


def split[T](entries: Iterable[tuple[T, str, object]], limit: int = ITEMS) -> Iterator[tuple[list[T], list[object]]]:
    """Splits (owner, name, value) entries into owners and values that fit a message and have no name twice."""
    owners: list[T] = []
    part: dict[str, object] = {}
    size = count = 0
    for owner, name, value in entries:
        text = encode(value)
        values = text.count(b",") + text.count(b"[") + text.count(b"{") + 1  # an upper bound
        if part and (len(part) == limit or name in part or size + len(text) > LIST_BYTES or count + values > VALUES):
            yield owners, list(part.values())
            owners, part, size, count = [], {}, 0, 0
        owners.append(owner)
        part[name] = value
        size += len(text) + 1
        count += values
    if part:
        yield owners, list(part.values())


def partition_of(key: str, partitions: int) -> int:
    """Kafka's murmur2 partitioner, which confluent-kafka uses but does not export in every supported version."""
    data, factor, mask = key.encode(), 0x5BD1E995, 0xFFFFFFFF
    state = 0x9747B28C ^ len(data)
    for start in range(0, len(data), 4):
        word = int.from_bytes(data[start : start + 4], "little")
        if start + 4 <= len(data):
            word = word * factor & mask
            state = (state * factor ^ (word ^ word >> 24) * factor) & mask
        else:
            state = (state ^ word) * factor & mask
    state = (state ^ state >> 13) * factor & mask
    return ((state ^ state >> 15) & 0x7FFFFFFF) % partitions
