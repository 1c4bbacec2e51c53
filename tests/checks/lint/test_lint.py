"""Every linter rejects a faulty file, and only new files are selected."""

import subprocess
import sys

import pytest

import lint

pytestmark = pytest.mark.needs("linters")

# File name: (content, what the linters must report).
FAULTY = {
    "layout.c": ("int  main(void) { return 0; }\n", "clang-format-violations"),
    "null.c": ("int main(void) {\n    int *none = 0;\n    return *none;\n}\n", "core.NullDereference"),
    "untyped.py": ("import os\ndef f( x ): return x\n", "F401", "ruff format failed", "no-untyped-def"),
    "script": ("#!/bin/sh\necho $1\n", "SC2086"),
    "column.sql": (
        "CREATE FUNCTION f() RETURNS void LANGUAGE plpgsql AS $$ BEGIN PERFORM absent FROM lease.leases; END $$;\n",
        'column "absent" does not exist',
    ),
    "Unused.java": ("import java.util.List;\n\nclass Unused {}\n", "UnusedImports"),
    "undefined.mjs": ("await absent();\n", "no-undef"),
}


def run_lint(folder, *words):
    return subprocess.run([sys.executable, lint.__file__, *words], cwd=folder, capture_output=True, text=True)


def test_every_linter_reports_its_fault(tmp_path):
    for name, (content, *_) in FAULTY.items():
        (tmp_path / name).write_text(content)
    done = run_lint(tmp_path, "lint", *FAULTY)
    assert done.returncode == 1
    missed = [report for _, *reports in FAULTY.values() for report in reports if report not in done.stdout]
    assert not missed, done.stdout + done.stderr


def test_an_accepted_file_is_checked_again_after_a_change(tmp_path):
    codes = []
    for content in ("int main(void) {\n    return 0;\n}\n", FAULTY["null.c"][0], FAULTY["null.c"][0]):
        (tmp_path / "changed.c").write_text(content)
        codes.append(run_lint(tmp_path, "lint", "changed.c").returncode)
    assert codes == [0, 1, 1]


def test_released_file__is_checked_again_after_a_change_to_its_headers(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    sources = {
        "changed.h": "",
        "middle.h": '#include "common/changed.h"',
        "user.c": "#include <middle.h>",
        "other.c": "",
    }
    for name, text in sources.items():
        (tmp_path / name).write_text(text)
    released = set(sources) - {"changed.h"}
    assert lint.affected_c_files(list(sources), released) == {"changed.h", "middle.h", "user.c"}


def test_format_fixes_layout(tmp_path):
    (tmp_path / "tests").mkdir()
    (tmp_path / "tests/layout.py").write_text("import os\nprint( 1 )\n")
    (tmp_path / "layout.c").write_text(FAULTY["layout.c"][0])
    codes = [run_lint(tmp_path, verb, "layout.c", "tests/layout.py").returncode for verb in ("lint", "format", "lint")]
    assert codes == [1, 0, 0]


def test_edited_and_moved_files_are_not_new(tmp_path):
    def git(*words):
        subprocess.run(["git", "-c", "user.name=test", "-c", "user.email=test@test", *words], cwd=tmp_path, check=True)

    def write(*names):
        for name in names:
            with open(tmp_path / name, "a") as file:
                file.write(f"{name}\n" * 20)

    git("init")
    write("edited", "moved")
    git("add", ".")
    git("commit", "--no-gpg-sign", "--message=release")
    write("edited", "added", "untracked")
    git("mv", "moved", "elsewhere")
    git("add", "added")
    assert lint.new_files(tmp_path, "HEAD") == ["added", "untracked"]

    (tmp_path / "elsewhere").write_text("rewritten\n" * 20)
    git("add", "edited")
    git("commit", "--no-gpg-sign", "--message=move")
    git("commit", "--no-gpg-sign", "--all", "--message=rewrite")
    assert lint.new_files(tmp_path, "HEAD~2") == ["added", "untracked"]
