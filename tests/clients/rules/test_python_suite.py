"""The tests in clients/python/tests: the rule tables, and the invariants of jobs and money."""

import re

import pytest

from own_suites import run_python
from rule_tables import rows

pytestmark = [pytest.mark.default, pytest.mark.early]


def test_python():
    assert int(re.search(r"(\d+) passed", run_python())[1]) > len(rows("periods", 4))
