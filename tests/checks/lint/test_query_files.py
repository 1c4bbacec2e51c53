"""The programs find their embedded queries by name at run time, so no compiler notices a wrong name."""

import re

import pytest

from pages import ROOT

pytestmark = pytest.mark.default

CLI = ROOT / "coordinator/cli"


def test_leasectl__names_exactly_the_queries_that_it_has():
    code = "".join(path.read_text(encoding="utf-8") for path in CLI.rglob("*.c"))
    files = {str(path.relative_to(CLI).with_suffix("")).replace("queries/", "") for path in CLI.rglob("*.sql")}
    assert set(re.findall(r'cli_query\("([^"]+)"', code)) <= files
    assert [name for name in files if f'"{name.removesuffix("_mysql")}' not in code] == []
    assert "embedded_query(" not in code
