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

PAGE = "approval-page.md"
SOURCES = Path(__file__).with_name("approval")
LOGIN_IMPORTS = """beans.factory.annotation context.annotation core.annotation security.authentication security.config
security.authentication.dao security.config.annotation.web.builders security.core.userdetails security.provisioning
security.web security.config.http"""


def write_manuals_login(folder, annotations=""):
    imports = "".join(f"import org.springframework.{name}.*;" for name in LOGIN_IMPORTS.split())
    login = folder / "ManualsLogin.java"
    login.write_text(f"package shop; {imports} {annotations} class ManualsLogin {{ {snippet(PAGE, 'login')} }}")
    return login


def test_django(tmp_path):
    project = copy_example(tmp_path)
    checks = shutil.copy(SOURCES / "admin_checks.py", project / "shop/tests")
    imports = "import datetime, leasehold\nfrom django.utils import timezone\nfrom shop.transfers import is_approved\n"
    (project / "shop/payday.py").write_text(imports + snippet(PAGE, "django-payday"))
    pytest = [*python(), "-m", "pytest", "-q", "-p", "leasehold.testing._plugin", checks]
    assert "9 passed" in run(pytest, env={"SHOP_DATABASE": "sqlite3:///shop", "PYTEST_ADDOPTS": ""}, cwd=project)


def test_spring(tmp_path):
    payday = tmp_path / "Payday.java"
    imports = "import java.time.*; import leasehold.*; import leasehold.spring.*;"
    method = snippet(PAGE, "spring-payday")
    payday.write_text(f"package shop; {imports} record Payday(ApprovalPage approvalPage) {{ {method} }}")
    sources = [*sorted(SOURCES.glob("*Test.java")), write_manuals_login(tmp_path), payday]
    classpath = starter() + kit() + libraries(3, is_web=True) + jars_of("spring-security")
    assert run_junit(sources, classpath, ["ApprovalPageTest", "DisabledTest"], {}) == 6
