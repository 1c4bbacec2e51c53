"""Text that stands in two places has one source.

A block that follows a line `<!-- from PATH -->` is an excerpt of that file, apart from its indentation.
"""

import re
import textwrap

import pytest

from pages import PAGES, ROOT, compare, path_of

pytestmark = pytest.mark.default

EXCERPT = re.compile(r"^<!-- from (\S+) -->\n(?:<!-- block \S+ -->\n)?```[a-z]+\n(.*?)^```$", re.M | re.S)
PASSAGE = re.compile(r"^<!-- begin (\S+) -->\n(.*?)^<!-- end \1 -->$", re.M | re.S)


def is_excerpt(block, source):
    """Whether the block is a run of whole lines of the source."""
    lines, size, wanted = source.splitlines(keepends=True), block.count("\n"), textwrap.dedent(block)
    runs = ("".join(lines[first : first + size]) for first in range(len(lines)))
    return bool(wanted.strip()) and any(textwrap.dedent(run) == wanted for run in runs)


def faults_of(page):
    text = page.read_text(encoding="utf-8")
    excerpts = list(EXCERPT.finditer(text))
    if len(excerpts) != text.count("<!-- from "):
        yield f"{page.name} has a line <!-- from PATH --> with no block after it"
    for found in excerpts:
        line, path = text.count("\n", 0, found.start()) + 1, ROOT / found[1]
        if not path.is_file() or not is_excerpt(found[2], path.read_text(encoding="utf-8")):
            yield f"{page.name}:{line}: the block is not in {found[1]}"


def test_every_marked_block__is_in_its_file():
    assert [fault for page in PAGES for fault in faults_of(page)] == []


def test_start_pages__share_their_marked_passages():
    """Django's page is the source. `LEASE_TEST_WRITE=1` copies its passages to Spring's."""
    passages = PASSAGE.findall(path_of("job-django.md").read_text(encoding="utf-8"))
    assert len(passages) == path_of("job-spring.md").read_text(encoding="utf-8").count("<!-- begin ") > 0
    for name, text in passages:
        compare("job-spring.md", name, text)


@pytest.mark.parametrize(
    ("block", "expected"),
    [
        ("if b:\n    c()\n\nd()\n", True),
        ("if b:\nc()\n", False),
        ("if b:\n    c()\nd()\n", False),
        ("b:\n    c()\n", False),
        ("\n", False),
    ],
)
def test_excerpt__may_differ_only_in_common_indentation(block, expected):
    assert is_excerpt(block, "def a():\n    if b:\n        c()\n\n    d()\n") == expected
