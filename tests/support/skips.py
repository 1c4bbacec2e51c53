"""Skips the tests that meet optional.Missing, and lists them in the file LEASE_TEST_SKIPS, which `dev` prints."""

import os

import pytest

from optional import Missing, may_skip


@pytest.hookimpl(hookwrapper=True, tryfirst=True)
def pytest_runtest_makereport(item, call):
    if call.excinfo and call.excinfo.errisinstance(Missing) and may_skip():
        reason = str(call.excinfo.value)
        call.excinfo = pytest.CallInfo.from_call(lambda: pytest.skip(reason), call.when).excinfo
        if path := os.environ.get("LEASE_TEST_SKIPS"):
            with open(path, "a", encoding="utf-8") as file:
                print(f"{item.nodeid.partition('[')[0]}: {reason}", file=file)
    yield
