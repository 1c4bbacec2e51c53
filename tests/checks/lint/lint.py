"""Lints or formats the files that were added after the release. `./dev lint` and `./dev format` run this."""

import argparse
import hashlib
import os
import re
import shutil
import subprocess
import sys
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import release
from cache import cached
from downloads import downloading
from optional import Missing, may_skip
from processes import run

HERE = Path(__file__).resolve().parent
ROOT = release.ROOT
# The version is fixed, so that every machine gives the same verdict.
CLANG_FORMAT = ("clang-format-22", f"--style=file:{ROOT}/.clang-format")
# The analyzer does not know C23's va_start, and would take every va_list for uninitialized.
OLDER_VA_START = "--extra-arg=-D__builtin_c23_va_start=__builtin_va_start"
CLANG_TIDY = ("clang-tidy-22", "--quiet", f"--config-file={ROOT}/.clang-tidy", f"-p={ROOT}/build", OLDER_VA_START)
# Following calls takes nine tenths of clang-tidy's time, and a file of the latest release has passed that.
SHALLOW = tuple(f"--extra-arg={word}" for word in ("-Xclang", "-analyzer-config", "-Xclang", "mode=shallow"))
INCLUDE = re.compile(r'#\s*include ["<](?:[^">]*/)?([^">]+)')
RUFF_CONFIG = f"--config={ROOT}/ruff.toml"
PYTHON_CLIENT = "clients/python/src/leasehold"
GENERATED = ("_messages.py", "Messages.java", "page_rules.py", "PageRules.java")  # a line for each message or rule
LANGUAGES = {
    ".c": "c",
    ".h": "c",
    ".py": "python",
    ".sh": "shell",
    ".sql": "sql",
    ".java": "java",
    ".js": "javascript",
    ".cjs": "javascript",
    ".mjs": "javascript",
}

Step = tuple[str, list[str]]  # a tool's name and its command line


def new_files(repository: Path, since: str) -> list[str]:
    """Files added after the commit `since`, including untracked ones. A file moved with git is not new."""

    def git(*words: str) -> list[str]:
        return subprocess.check_output(["git", *words, "-z"], cwd=repository, text=True).split("\0")

    added = git("diff", "--name-only", "--break-rewrites=100%/100%", "--find-renames", "-l0", "--diff-filter=A", since)
    untracked = git("ls-files", "--others", "--exclude-standard")
    # Commit by commit too: a file that was edited much, and later moved, no longer resembles its first version.
    old = set(git("ls-tree", "-r", "--name-only", since))
    moves = git("log", "--reverse", "--format=", "--name-status", "-M", "-l0", "--diff-filter=R", f"{since}..")
    for source, target in zip(moves[1::3], moves[2::3], strict=True):
        if source in old:
            old.remove(source)
            old.add(target)
    return sorted(name for name in {*added, *untracked} - old if (repository / name).is_file())


def released_files() -> set[str]:
    """Those that are as the latest release has them."""
    words = [["ls-tree", "-r", "--name-only", "-z"], ["diff", "--name-only", "-z"]]
    released, changed = (set(run(["git", *one, release.LATEST], cwd=ROOT).split("\0")) for one in words)
    return released - changed


def affected_c_files(files: list[str], released: set[str]) -> set[str]:
    """Those that have changed since the release, or that include such a header, directly or through others."""
    includes = {name: set(INCLUDE.findall(Path(name).read_text(encoding="utf-8"))) for name in files}
    affected = set(files) - released
    while True:
        headers = {Path(name).name for name in affected}
        more = {name for name in files if includes[name] & headers} - affected
        if not more:
            return affected
        affected |= more


def settled_files(released: set[str]) -> set[str]:
    """The files that passed clang-tidy or checkstyle in the latest release, with the same rules and headers."""
    if not released >= {".clang-tidy", "tests/checks/lint/checkstyle.xml"}:
        return set()
    c_files = run(["git", "ls-files", "--cached", "--others", "--exclude-standard", "-z", "*.c", "*.h"]).split("\0")
    return released - affected_c_files(list(filter(os.path.isfile, c_files)), released)


def by_import_root(files: list[str]) -> list[list[str]]:
    """Groups Python files that mypy can check together, because their modules have different names."""
    groups: dict[Path, list[str]] = {}
    for name in files:
        root = next(folder for folder in Path(name).absolute().parents if not (folder / "__init__.py").exists())
        groups.setdefault(root, []).append(name)
    return list(groups.values())


def language_of(path: Path) -> str | None:
    if path.suffix:
        return LANGUAGES.get(path.suffix)
    first_line = path.read_bytes().partition(b"\n")[0]
    if re.match(rb"#!.*\b(ba)?sh\b", first_line):
        return "shell"
    return "python" if re.match(rb"#!.*\bpython", first_line) else None


def written_in(language: str, files: list[str]) -> list[str]:
    return [name for name in files if language_of(Path(name)) == language and Path(name).name not in GENERATED]


def digest(manifest: str) -> str:
    return hashlib.sha256((HERE / manifest).read_bytes()).hexdigest()[:12]


def python_tool(name: str) -> str:
    def install(folder: Path) -> None:
        run([sys.executable, "-m", "venv", folder])
        with downloading("ruff and mypy", "PyPI"):
            run([folder / "bin/pip", "install", "--quiet", "--requirement", HERE / "requirements.txt"])

    return str(cached(f"lint-{sys.implementation.cache_tag}-{digest('requirements.txt')}", install) / "bin" / name)


def eslint() -> list[str]:
    def install(folder: Path) -> None:
        folder.mkdir()
        shutil.copy(HERE / "package.json", folder)
        with downloading("ESLint", "the npm registry"):
            run(["npm", "install", "--ignore-scripts", "--no-audit", "--no-fund"], cwd=folder)

    modules = cached(f"lint-node-{digest('package.json')}", install) / "node_modules"
    return ["env", f"NODE_PATH={modules}", f"{modules}/.bin/eslint", f"--config={HERE}/eslint.config.cjs"]


def checks(files: list[str], released: set[str]) -> Iterator[Step]:
    unsettled = sorted(set(files) - settled_files(released))
    if c := written_in("c", files):
        yield "clang-format", [*CLANG_FORMAT, "--dry-run", "--Werror", *c]
        new_headers = "|".join(f"(^|/){re.escape(name)}$" for name in c if name.endswith(".h"))
        for name in written_in("c", unsettled):
            # Checked on its own, a header has no callers for its inline functions.
            extra = ["--extra-arg=-Wno-unused-function"] if name.endswith(".h") else []
            extra += SHALLOW if name in released else ()
            yield "clang-tidy", [*CLANG_TIDY, f"--header-filter={new_headers}", *extra, name]
    if python := written_in("python", files):
        yield "ruff check", [python_tool("ruff"), "check", RUFF_CONFIG, "--quiet", *python]
        yield "ruff format", [python_tool("ruff"), "format", RUFF_CONFIG, "--diff", *python]
        # Older modules and the client libraries are untyped.
        imports = ["--ignore-missing-imports", "--follow-imports=silent", "--allow-untyped-calls"]
        if any(name.startswith(PYTHON_CLIENT) for name in python):
            config = [f"--cache-dir={os.devnull}", f"--config-file={ROOT}/clients/python/pyproject.toml"]
            yield "mypy", [python_tool("mypy"), "--strict", *config, f"{ROOT}/{PYTHON_CLIENT}"]
        for group in by_import_root([name for name in python if not name.startswith(("tests/", "clients/python/"))]):
            yield "mypy", [python_tool("mypy"), "--strict", *imports, f"--cache-dir={os.devnull}", *group]
    if shell := written_in("shell", files):
        yield "shellcheck", ["shellcheck", *shell]
    if sql := [name for name in written_in("sql", files) if name != "sql/schema.sql"]:  # generated, and never loaded
        yield "plpgsql_check", [sys.executable, f"{HERE}/plpgsql.py", *sql]
    if java := written_in("java", unsettled):
        yield "checkstyle", ["checkstyle", "-c", f"{HERE}/checkstyle.xml", *java]
    if javascript := written_in("javascript", files):
        yield "eslint", [*eslint(), *javascript]


def formatters(files: list[str]) -> Iterator[Step]:
    if c := written_in("c", files):
        yield "clang-format", [*CLANG_FORMAT, "-i", *c]
    if python := written_in("python", files):
        yield "ruff check", [python_tool("ruff"), "check", RUFF_CONFIG, "--fix-only", *python]
        yield "ruff format", [python_tool("ruff"), "format", RUFF_CONFIG, *python]


def passes(step: Step) -> bool:
    tool, command = step
    done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    if done.returncode:
        print(f"{tool} failed:\n{done.stdout}", flush=True)
    return done.returncode == 0


def shared_c_inputs() -> bytes:
    """What clang-tidy's verdict depends on, besides its command line and the file."""
    headers = [path for folder in ("common", "coordinator", "worker", "tests") for path in (ROOT / folder).rglob("*.h")]
    paths = [*sorted(headers), ROOT / ".clang-tidy", ROOT / "build/compile_commands.json"]
    return hashlib.sha256(run([CLANG_TIDY[0], "--version"]).encode() + b"".join(map(Path.read_bytes, paths))).digest()


def passes_or_passed(step: Step, c_inputs: bytes) -> bool:
    """clang-tidy takes most of the time, so a file that it accepted is not checked again until an input changes."""
    tool, command = step
    if tool != "clang-tidy":
        return passes(step)
    key = hashlib.sha256(c_inputs + repr(command).encode() + Path(command[-1]).read_bytes()).hexdigest()
    accepted = ROOT / "build/lint-accepted" / key
    if not accepted.exists() and passes(step):
        accepted.parent.mkdir(exist_ok=True)
        accepted.touch()
    return accepted.exists()


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("action", choices=("lint", "format"))
    parser.add_argument("files", nargs="*", help="default: every file added after the release")
    options = parser.parse_args()
    if missing := [name for name in options.files if not os.path.isfile(name)]:
        parser.error(f"no such file: {missing[0]}")
    files, released = [os.path.relpath(name) for name in options.files], set[str]()
    if not files:
        try:
            release.require_history(release.LATEST)
        except Missing as error:
            if options.action == "format" or not may_skip():
                raise
            print(f"lint: skipped, because {error}")
            return 0
        os.chdir(ROOT)
        files, released = new_files(ROOT, release.V0_1_0), released_files()
    if options.action == "format":
        return 0 if all(map(passes, formatters(files))) else 1
    steps = list(checks(files, released))
    c_inputs = shared_c_inputs()
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        is_clean = all(list(pool.map(lambda step: passes_or_passed(step, c_inputs), steps)))
    tools = ", ".join(dict(steps)) or "no linter applies"
    print(f"lint: {'clean' if is_clean else 'FAILED'} ({len(files)} files; {tools})")
    if not is_clean:
        print("`./dev format FILE` mends the layout of C and Python, and what ruff marks with [*]")
    return 0 if is_clean else 1


if __name__ == "__main__":
    try:
        sys.exit(main())
    except RuntimeError as error:
        sys.exit(f"dev: {error}")
