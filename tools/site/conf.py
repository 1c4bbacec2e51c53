"""Sphinx's settings. The pages are plain Markdown for GitHub, so what only the site needs is added as they are read."""

import re
import sys
import tomllib
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[2]
INDEX = ROOT / "docs/README.md"
ENTRY = re.compile(r"^( *)- \[([^\]]+)\]\(([^)#]+)\.md\)", re.M)
LINK = re.compile(r"\[([^\]]+)\]\(([^):#\s]+)\)")
FENCE = re.compile(r"(^```.*?^```$)", re.M | re.S)
PARAGRAPH = re.compile(r"(?<=\n\n)(?!\d+\. |\* )[\w*`\[](?:[^\n]|\n(?![\n-]))*")
BOLD = re.compile(r"\*\*(.+?)\*\*", re.S)
JAVA_ARTIFACTS = ("leasehold-client", "leasehold-spring-boot-starter", "leasehold-test")
PYTHON_PACKAGES = ("leasehold", "leasehold.django", "leasehold.django.admin", "leasehold.testing")
sys.path.insert(0, str(ROOT / "clients/python/src"))

project = "Leasehold"
release = tomllib.loads((ROOT / "clients/python/pyproject.toml").read_text(encoding="utf-8"))["project"]["version"]
extensions = ["myst_parser", "sphinx.ext.autodoc", "sphinx_copybutton"]
root_doc = "README"
source_suffix = {".md": "markdown"}
include_patterns = [
    "*.md",
    "findings/README.md",
    *(f"{top}/**.md" for top in ("audit", "clients", "docs", "examples", "sql", "tests", "worker")),
]
# Sphinx follows links into every folder that is not excluded, and the tests leave one to / under build.
exclude_patterns = ["build*", "**/target", "**/node_modules", "**/.*"]
myst_enable_extensions = ["attrs_block"]
myst_heading_anchors = 4
highlight_language = "text"
smartquotes = False  # it would turn an option's two hyphens into a dash
suppress_warnings = ["misc.highlighting_failure"]  # an ellipsis in SQL, or a psql command

default_role = "literal"
autodoc_mock_imports = ["confluent_kafka", "pytest"]
autodoc_default_options = {"members": True, "undoc-members": True, "show-inheritance": True, "member-order": "bysource"}
autodoc_preserve_defaults = True
python_maximum_signature_line_length = 88
toc_object_entries_show_parents = "hide"

html_theme = "furo"
html_title = f"Leasehold {release}"
html_show_copyright = html_copy_source = False
html_static_path = ["static"]
html_css_files = ["site.css"]
copybutton_exclude = ".linenos, .gp, .go"


def toctree(entries: list[str], caption: str = "") -> str:
    options = ":hidden:\n" + (f":caption: {caption}\n" if caption else "")
    return "\n```{toctree}\n" + options + "\n" + "\n".join(entries) + "\n```\n"


def sidebar() -> dict[str, str]:
    """The tables of contents that each page gets, from the lists of docs/README.md."""
    trees = {root_doc: toctree(["Overview <self>", "Contents </docs/README>"])}
    for section in INDEX.read_text(encoding="utf-8").split("\n## ")[1:]:
        tops: list[str] = []
        children: dict[str, list[str]] = {}
        for indent, title, path in ENTRY.findall(section):
            page = (INDEX.parent / path).resolve().relative_to(ROOT).as_posix()
            if indent:
                children[next(reversed(children))].append(f"{title} </{page}>")
            else:
                tops.append(f"{title} </{page}>")
                children[page] = []
        if tops:
            trees[root_doc] += toctree(tops, section.partition("\n")[0])
        trees |= {page: toctree(entries) for page, entries in children.items() if entries}
    return trees


def references() -> dict[str, str]:
    modules = (f"\n## {name}\n\n```{{eval-rst}}\n.. automodule:: {name}\n```\n" for name in PYTHON_PACKAGES)
    javadocs = (f'- <a href="../../javadoc/{name}/index.html">{name}</a>\n' for name in JAVA_ARTIFACTS)
    return {
        "docs/reference/python-api": "".join(modules),
        "docs/reference/java-api": "\n## Javadoc\n\n" + "".join(javadocs),
    }


def with_warnings(text: str) -> str:
    """Marks the warnings for site.css."""

    def mark_warning(paragraph: re.Match[str]) -> str:
        """The manual sets a warning in bold. A few bold words are only a paragraph's label, unless they forbid."""
        texts = BOLD.findall(paragraph[0])
        warns = any(len(one.split()) > 5 or re.search(r"Never|not\b", one) for one in texts)
        return "{.loss}\n" * warns + paragraph[0]

    def mark(part: str) -> str:
        return part if part.startswith("```") else PARAGRAPH.sub(mark_warning, part)

    return "".join(map(mark, FENCE.split(text)))


def adapt(_app: Any, page: str, source: list[str]) -> None:
    def without_folder(link: re.Match[str]) -> str:
        """GitHub lists a folder, and the site has no such page."""
        return link[1] if ((ROOT / page).parent / link[2]).is_dir() else link[0]

    text = LINK.sub(without_folder, source[0]).replace("```crontab\n", "```text\n")
    if page.startswith("docs/") and page != "docs/reference/benchmarks":
        text = with_warnings(text)
    # The READMEs beside the code are reached by links alone. Every page of the manual must be in the sidebar.
    head = "" if page.startswith("docs/") else "---\norphan: true\n---\n"
    source[0] = head + text + references().get(page, "") + sidebar().get(page, "")


def setup(app: Any) -> None:
    app.connect("source-read", adapt)
