"""CPU time of servers on this machine, and the spread of alternating rounds."""

import contextlib
import os
import statistics
from pathlib import Path


def _stat(pid):
    """The fields that follow the process's name."""
    return Path(f"/proc/{pid}/stat").read_text(encoding="utf-8").rpartition(")")[2].split()


def postmaster_of(connect):
    with contextlib.closing(connect()) as connection, connection.cursor() as cursor:
        cursor.execute("SELECT pg_backend_pid()")
        return int(_stat(cursor.fetchone()[0])[1])


def cpu_s(pid):
    """Of a process and its children, also those that have ended."""
    ticks = sum(map(int, _stat(pid)[11:15]))
    for other in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(OSError):
            fields = _stat(other)
            ticks += sum(map(int, fields[11:13])) if int(fields[1]) == pid else 0
    return ticks / os.sysconf("SC_CLK_TCK")


def in_turn(sides, number):
    """Each round begins with the side that ended the last."""
    return list(sides)[:: -1 if number % 2 else 1]


def ratio_of(ours, others):
    """The median of the rounds' ratios, and it as text with their range."""
    ratios = [one / other for one, other in zip(ours, others, strict=True)]
    spread = f" ({min(ratios):.2f} to {max(ratios):.2f})" if len(ratios) > 1 else ""
    return (median := statistics.median(ratios)), f"{median:.2f}{spread}"
