"""Waits until a running program has seen the new content of a secret's file."""

import ctypes
import os
import select

IN_ACCESS = 1


def await_reading(path):
    libc = ctypes.CDLL(None)
    with os.fdopen(libc.inotify_init(), "rb") as events:
        assert libc.inotify_add_watch(events.fileno(), os.fsencode(path), IN_ACCESS) >= 0
        assert select.select([events], [], [], 30)[0], f"no program has read {path}"
