"""Builds the manual as a site, and checks its links. `./dev docs` runs this."""

import argparse
import hashlib
import shutil
import sys
import tempfile
import zipfile
from html.parser import HTMLParser
from pathlib import Path
from urllib.parse import unquote, urlsplit

from cache import cached
from downloads import building_with_maven, downloading
from processes import run

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]


def digest(paths: list[Path]) -> str:
    return hashlib.sha256(b"".join(map(Path.read_bytes, paths))).hexdigest()[:12]


def sphinx() -> Path:
    requirements = HERE / "requirements.txt"

    def install(folder: Path) -> None:
        run([sys.executable, "-m", "venv", folder])
        with downloading("Sphinx", "PyPI"):
            run([folder / "bin/pip", "install", "--quiet", "--requirement", requirements])

    folder: Path = cached(f"site-{sys.implementation.cache_tag}-{digest([requirements])}", install)
    return folder / "bin/sphinx-build"


def javadoc() -> Path:
    """The Javadoc jars that Maven builds, each unpacked under its artifact's name."""
    java = ROOT / "clients/java"

    def build(folder: Path) -> None:
        with tempfile.TemporaryDirectory() as temporary:
            copy = shutil.copytree(java, Path(temporary, "java"), ignore=shutil.ignore_patterns("target"))
            with building_with_maven("the Java client"):
                run(["mvn", "--quiet", "--batch-mode", "package"], cwd=copy, limit=900)
            for jar in copy.glob("*/target/*-javadoc.jar"):
                with zipfile.ZipFile(jar) as archive:
                    archive.extractall(folder / jar.name.rsplit("-", 2)[0])

    sources = sorted([*java.glob("**/pom.xml"), *java.glob("*/src/**/*.java")])
    folder: Path = cached(f"javadoc-{digest(sources)}", build)
    return folder


class Page(HTMLParser):
    def __init__(self, path: Path) -> None:
        super().__init__()
        self.ids: set[str] = set()
        self.links: set[str] = set()
        self.feed(path.read_text(encoding="utf-8"))

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        self.ids |= {value for name, value in attrs if name == "id" and value}
        self.links |= {value for name, value in attrs if name in ("href", "src") and value}


def broken_links(site: Path) -> list[str]:
    """Sphinx checks the links that it resolves. This also finds the others, such as those to the Javadoc."""
    pages = {path: Page(path) for path in site.resolve().rglob("*.html") if "javadoc" not in path.parts}
    broken = []
    for path, page in pages.items():
        for link in page.links:
            url = urlsplit(link)
            target = (path.parent / unquote(url.path)).resolve() if url.path else path
            lacks_anchor = url.fragment and target in pages and unquote(url.fragment) not in pages[target].ids
            if not url.scheme and (lacks_anchor or not target.is_file()):
                broken.append(f"{path.relative_to(site.resolve())}: {link}")
    return sorted(broken)


def build(site: Path) -> None:
    with tempfile.TemporaryDirectory() as doctrees:
        options = ["--quiet", "--fail-on-warning", "--write-all", "--conf-dir", HERE, "--doctree-dir", doctrees]
        run([sphinx(), *options, ROOT, site], env={"PYTHONPATH": "", "PYTHONDONTWRITEBYTECODE": "1"})
    shutil.copy(site / "README.html", site / "index.html")
    shutil.copytree(javadoc(), site / "javadoc", dirs_exist_ok=True)
    if broken := broken_links(site):
        raise RuntimeError("broken links:\n" + "\n".join(broken))


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("site", type=Path, help="the folder to write")
    try:
        build(parser.parse_args().site)
    except RuntimeError as error:
        sys.exit(f"dev: {error}")
