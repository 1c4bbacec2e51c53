"""What users have copied from 0.8.0 keeps working with the current clients."""

import shutil
from pathlib import Path

import release
from applications import python
from processes import run

CHECKS = Path(__file__).parent / "programs/0.8.0/copied_page_checks.py"


def test_djangos_approval_page__works_and_its_approvals_count(tmp_path):
    project = shutil.copytree(release.source(release.V0_8_0) / "examples/django", tmp_path / "shop")
    checks = shutil.copy(CHECKS, project / "shop/tests")
    pytest = [*python(), "-m", "pytest", "-q", "-p", "leasehold.testing._plugin", checks]
    assert "1 passed" in run(pytest, env={"SHOP_DATABASE": "sqlite3:///shop", "PYTEST_ADDOPTS": ""}, cwd=project)
