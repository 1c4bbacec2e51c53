# ctest: LABEL client-rules TIMEOUT 600 TAKES 20
"""The tests in clients/python/tests and clients/java/tests: the rule tables, and the invariants of jobs and money."""

import re

from own_suites import run_java, run_python
from rule_tables import rows


def test_python():
    assert int(re.search(r"(\d+) passed", run_python())[1]) > len(rows("periods", 4))


def test_java():
    assert run_java() > len(rows("periods", 4))
