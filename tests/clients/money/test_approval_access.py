"""Who can approve a period on each client's page. These tests need no server and no browser."""

import shutil
from pathlib import Path

import pytest

from applications import python
from django_example import copy_example
from pages import snippet
from processes import run
from spring_builds import jars_of, kit, libraries, run_junit, starter

pytestmark = pytest.mark.default

SOURCES = Path(__file__).with_name("approval")
LOGIN_IMPORTS = """beans.factory.annotation context.annotation core.annotation security.authentication security.config
security.authentication.dao security.config.annotation.web.builders security.core.userdetails security.provisioning
security.web"""


def test_django(tmp_path):
    project = copy_example(tmp_path)
    checks = shutil.copy(SOURCES / "admin_checks.py", project / "shop/tests")
    pytest = [*python(), "-m", "pytest", "-q", "-p", "leasehold.testing._plugin", checks]
    assert "6 passed" in run(pytest, env={"SHOP_DATABASE": "sqlite3:///shop", "PYTEST_ADDOPTS": ""}, cwd=project)


def test_spring(tmp_path):
    imports = "".join(f"import org.springframework.{name}.*;" for name in LOGIN_IMPORTS.split())
    login = tmp_path / "ManualsLogin.java"
    login.write_text(f"package shop; {imports} class ManualsLogin {{ {snippet('approval-page.md', 'login')} }}")
    classpath = starter() + kit() + libraries(3, is_web=True) + jars_of("spring-security")
    assert run_junit([*sorted(SOURCES.glob("*.java")), login], classpath, ["ApprovalPageTest", "DisabledTest"], {}) == 5
