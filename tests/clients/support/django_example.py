"""A copy of examples/django that a test may edit."""

import shutil

from pages import ROOT

SELLERS = 300
PAYEES = 294  # every 50th seller has sold nothing


def edit(path, old, new):
    text = path.read_text(encoding="utf-8")
    assert old in text, f"{path} has no {old}"
    path.write_text(text.replace(old, new), encoding="utf-8")


def copy_example(folder):
    """With fewer sellers, who still make three chunks."""
    shutil.copytree(ROOT / "examples/django", folder, dirs_exist_ok=True)
    edit(folder / "shop/management/commands/fill_shop.py", "SELLERS = 2000", f"SELLERS = {SELLERS}")
    edit(folder / "shop/jobs.py", "[:500]", "[:100]")
    return folder
