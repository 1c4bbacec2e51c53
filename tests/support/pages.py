"""The documentation as tests read it: README.md, the pages in docs/, and the parts of them that are made from what is there."""
import os
import pathlib
import re

ROOT = pathlib.Path(__file__).resolve().parents[2]
PAGES = [ROOT / "README.md", *sorted((ROOT / "docs").rglob("*.md"), key=lambda page: page.name)]  # their commands run in this order


def path_of(name):
    """The page with that file name, in whichever folder of docs/. README.md and CHANGELOG.md are the project's."""
    if name in ("README.md", "CHANGELOG.md"):
        return ROOT / name
    (found,) = (ROOT / "docs").glob(f"*/{name}")
    return found


def compare(page, name, text):
    """The part of the page between the marks of that name is `text`. `LEASE_TEST_WRITE=1` writes it anew."""
    path = path_of(page)
    whole = path.read_text(encoding="utf-8")
    pattern = re.compile(rf"(<!-- begin {name} -->\n)(.*?)(<!-- end {name} -->)", re.S)
    found = pattern.search(whole)
    assert found, f"{page} has no part named {name}"
    if os.environ.get("LEASE_TEST_WRITE"):
        path.write_text(pattern.sub(lambda match: match.group(1) + text + match.group(3), whole), encoding="utf-8")
    else:
        assert found.group(2) == text, "run with LEASE_TEST_WRITE=1 to write it anew"


def table(head, rows):
    lines = [head, "|" + "---|" * (head.count("|") - 1)]
    return "\n".join(lines + ["| " + " | ".join(row) + " |" for row in rows]) + "\n"


def cell(text):
    """A text as it may stand in a table. Within backquotes `<` is itself."""
    parts = text.replace("|", "\\|").split("`")
    return "`".join(part.replace("<", "\\<") if index % 2 == 0 else part for index, part in enumerate(parts))


def blocks(text, *languages):
    """(language, number of its first line, content) of each fenced block in one of these languages."""
    found = re.finditer(r"^```([a-z]+)\n(.*?)^```$", text, re.M | re.S)
    return [(match[1], text.count("\n", 0, match.start(2)) + 1, match[2]) for match in found if match[1] in languages]


def named_blocks(page):
    """The content of each fenced block that follows a line `<!-- block NAME -->`, by its name."""
    text = path_of(page).read_text(encoding="utf-8")
    found = re.findall(r"^<!-- block (\S+) -->\n```[a-z]+\n(.*?)^```$", text, re.M | re.S)
    assert len(dict(found)) == text.count("<!-- block "), f"{page} repeats a block's name, or has a name with no block after it"
    return dict(found)


def snippet(page, name):
    found = named_blocks(page)
    assert name in found, f"{page} has no block named {name}"
    return found[name]


def snippets(page, *names):
    return [snippet(page, name) for name in names]
