"""Every link of every page leads somewhere: the file is there, and the heading."""
import functools
import re
import subprocess

import pytest

from pages import ROOT

pytestmark = pytest.mark.default

LINK = re.compile(r"\[[^\]]*\]\(([^)\s]+)\)")
FENCE = re.compile(r"^```.*?^```$", re.M | re.S)


def pages():
    listed = subprocess.run(["git", "ls-files", "--cached", "--others", "--exclude-standard", "*.md"], cwd=ROOT, stdout=subprocess.PIPE, text=True, check=False).stdout
    found = [ROOT / line for line in listed.splitlines() if (ROOT / line).exists()] or [path for path in ROOT.rglob("*.md") if "build" not in str(path.relative_to(ROOT))]
    assert len(found) > 10
    return found


@functools.lru_cache(maxsize=None)
def anchors(path):
    """What headings are called in an address: lower case, without punctuation, hyphens for spaces, numbered where they repeat."""
    found = set()
    for heading in re.findall(r"^#+ (.+)$", FENCE.sub("", path.read_text(encoding="utf-8")), re.M):
        text = LINK.sub(lambda match: match[0][1:match[0].index("]")], heading).lower()
        name = re.sub(r"[^\w\- ]", "", text).strip().replace(" ", "-")
        found.add(name if name not in found else next(f"{name}-{n}" for n in range(1, 100) if f"{name}-{n}" not in found))
    return found


def is_broken(page, target):
    path, _, anchor = target.partition("#")
    to = (page.parent / path).resolve() if path else page
    return not to.exists() or (anchor != "" and (to.suffix != ".md" or anchor not in anchors(to)))


def test_every_link_leads_somewhere():
    links = [(page, target) for page in pages() for target in LINK.findall(FENCE.sub("", page.read_text(encoding="utf-8")))
             if not re.match(r"[a-z]+:", target)]
    assert len(links) > 50
    assert [f"{page.relative_to(ROOT)}: {target}" for page, target in links if is_broken(page, target)] == []


def test_every_page_of_the_documentation_is_linked_from_the_readme():
    linked = ["README.md", *LINK.findall((ROOT / "docs" / "README.md").read_text(encoding="utf-8"))]
    assert [path.name for path in (ROOT / "docs").rglob("*.md") if str(path.relative_to(ROOT / "docs")) not in linked] == []
