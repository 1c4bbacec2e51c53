"""The commands of a monthly job, and of its operator."""

import datetime
import json

from rules import command, start


def month(ago):
    today = datetime.datetime.now(datetime.UTC)
    year, index = divmod(today.year * 12 + today.month - 1 - ago, 12)
    return f"{year}-{index + 1:02}"


OLD, MIDDLE, LAST = (f"pay/{month(ago)}" for ago in (3, 2, 1))


def report(name=OLD, following=None, **fields):
    calendar = {"every": "month", "first": month(3), "next": following or name[4:], "zone": "UTC", "late_ms": 0}
    payload = json.dumps(calendar | fields.pop("calendar", {}))
    return command("settlement", "report", name, holder="h1", payload=payload, **fields)


def period(name=OLD, **fields):
    return start(name, job="pay", afresh=True, **fields)


def dismissal(lane, name=OLD, code=None):
    """That of an operator who has just read `stuck`."""
    seen = lane.value("SELECT lease.seen_token('settlement', %s, %s)", (name, code))
    return act("dismiss", name, code=code, seen=seen)


def act(word, name=OLD, **fields):
    return command("settlement", word, name, holder="ann", why="known", **fields)
