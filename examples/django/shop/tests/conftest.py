# mypy: allow-untyped-decorators
from pathlib import Path
from typing import Any

import pytest


@pytest.fixture(autouse=True)
def own_settings(settings: Any, tmp_path: Path) -> None:
    """No test may reach the bank or the files that the environment names."""
    settings.SHOP_FIRST_MONTH = "2026-06"
    settings.SHOP_BANK_URL = None
    settings.MEDIA_ROOT = tmp_path
