"""The shared fixtures, and the worker library's test driver."""

import pathlib
import sys

TESTS = pathlib.Path(__file__).resolve().parent.parent
sys.path[:0] = [str(TESTS / "support"), str(TESTS / "worker")]
sys.dont_write_bytecode = True

from fixtures import *
