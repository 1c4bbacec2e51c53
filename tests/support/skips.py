"""Skips the tests that meet optional.Missing, and lists them at the end of the run."""

import pytest

from optional import Missing, may_skip


@pytest.hookimpl(hookwrapper=True, tryfirst=True)
def pytest_runtest_makereport(item, call):
    if call.excinfo and call.excinfo.errisinstance(Missing) and may_skip():
        reason = str(call.excinfo.value)
        call.excinfo = pytest.CallInfo.from_call(lambda: pytest.skip(reason), call.when).excinfo
        item.user_properties.append(("missing", reason))
    yield


def pytest_terminal_summary(terminalreporter):
    lines = {
        f"{report.nodeid.partition('[')[0]}: {value}"
        for report in terminalreporter.getreports("skipped")
        for name, value in getattr(report, "user_properties", [])
        if name == "missing"
    }
    if lines:
        terminalreporter.section("skipped here; with CI=true these would fail")
        terminalreporter.write_line("\n".join(sorted(lines)))
