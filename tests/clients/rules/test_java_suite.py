"""The tests in clients/java/tests: the rule tables, and the invariants of jobs and money."""

import pytest

from own_suites import run_java
from rule_tables import rows

pytestmark = [pytest.mark.default, pytest.mark.early]


def test_java():
    assert run_java() > len(rows("periods", 4))
