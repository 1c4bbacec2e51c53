"""The queries of one run of a job, and the functools caches that keep their results. A profiler sees any driver."""

import contextlib
import functools
import gc
import re
import sys
from collections import defaultdict
from collections.abc import Iterator
from types import CodeType, FrameType
from typing import Any

from .._job.chunks import ChunkLoop

_EXECUTES = ("execute", "_execute", "do_execute")
_SELECT = re.compile(r"(?is)\W*(select|with)\b")
_VALUES = re.compile(r"(?:(?:'[^']*'|%\(\w+\)s|%s|\?|\$?\b\d[\d.]*)[\s,]*)+")
_SOURCE = re.compile(r"""(?i)\b(?:from|join)[\s(]+([\w$."`]+)""")
_CACHE = type(functools.cache(abs))


class Queries:
    def __init__(self) -> None:
        self.texts: set[str] = set()
        """Without their values. A driver that is written in C shows none, unless a framework calls it."""
        self.reads: defaultdict[str, set[str]] = defaultdict(set)
        """For each job's name, the tables that those of its chunks name."""
        self._callers: set[CodeType] = set()

    @contextlib.contextmanager
    def recording(self) -> Iterator[None]:
        """On this thread, unless it has a profiler."""
        if sys.getprofile():
            yield
            return
        sys.setprofile(self._note)
        try:
            yield
        finally:
            sys.setprofile(None)

    def find_caches(self) -> list[Any]:
        """Only those whose function has queried. Another may hold the test's engine."""
        caches = (one for one in gc.get_objects() if type(one) is _CACHE)
        return [one for one in caches if getattr(getattr(one, "__wrapped__", None), "__code__", None) in self._callers]

    def _note(self, frame: FrameType, event: str, called: Any) -> None:
        name = frame.f_code.co_name if event == "call" else called.__name__ if event == "c_call" else None
        if name not in _EXECUTES:
            return
        sources = list[str]()
        if event == "call":
            arguments = map(frame.f_locals.get, frame.f_code.co_varnames[: frame.f_code.co_argcount])
            if (text := next((one for one in arguments if isinstance(one, str)), "")) and _SELECT.match(text):
                self.texts.add(_VALUES.sub("? ", text))
                sources = _SOURCE.findall(text)
        caller: FrameType | None = frame
        while caller and caller.f_globals.get("__name__") != "leasehold.testing._rehearsal":
            self._callers.add(caller.f_code)
            if sources and caller.f_code is ChunkLoop._do_chunk.__code__:
                self.reads[caller.f_locals["self"].job_name].update(sources)
            caller = caller.f_back
