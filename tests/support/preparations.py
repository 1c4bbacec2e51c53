"""Lets `dev` build and install what the chosen tests need, before the first of them starts."""

import os
import subprocess
import sys

import pytest

import system
from processes import run

DEV = f"{system.ROOT}/dev"
LIMIT_S = 3600


def pytest_configure(config):
    """Builds the present sources, unless LEASE_TEST_BIN names a build."""
    is_needed = not (config.option.collectonly or config.option.help or "LEASE_TEST_BIN" in os.environ)
    if is_needed and subprocess.run([DEV, "prepare"], check=False).returncode != 0:
        raise pytest.UsageError("the tests cannot run without the packages and the build; see above")
    os.environ.setdefault("LEASE_TEST_BIN", f"{system.ROOT}/build")
    os.environ.update(system.PYTHON_SETTINGS)


@pytest.hookimpl(tryfirst=True)
def pytest_collection_finish(session):
    """Gives effect to the marker `needs`. No worker starts a test until the first has done this."""
    if session.config.option.collectonly or os.environ.get("PYTEST_XDIST_WORKER", "gw0") != "gw0":
        return
    needs = {word for item in session.items for marker in item.iter_markers("needs") for word in marker.args}
    if not needs:
        return
    try:
        run([DEV, "prepare", *sorted(needs)], limit=LIMIT_S)
    except RuntimeError as error:
        # pytest-xdist does not pass on the text of a worker's exception.
        print(error, file=sys.stderr)
        pytest.exit("the tests cannot run without what they need; see above")
