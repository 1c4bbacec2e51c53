"""Runs a program that serves until it is told to stop."""

from processes import Child
from waiting import eventually


def serve(place, command, folder, is_done):
    """Runs a program until `is_done(its output)`, and returns its exit status after SIGTERM."""
    child = Child("program", command, folder / "log", env={**place.environment(), "PYTHONPATH": ""}, cwd=folder).start()
    try:
        eventually(lambda: child.must_run() or is_done(child.log_tail()), 90, "the program has done its work")
    finally:
        child.stop()
    return child.returncode()
