"""A patched Java file is compiled alone only if that gives the same program as compiling all files."""

import pytest

from patched_classes import compile_patched
from spring_builds import javac

SOURCE = "class Rule { static final int LIMIT = 1; static boolean allows(int count) { return count < LIMIT; } }\n"


@pytest.mark.parametrize(
    ("old", "new", "is_compiled_alone"),
    [("count < LIMIT", "true", True), ("LIMIT = 1", "LIMIT = 2", False), ("int count", "long count", False)],
)
def test_patch__is_compiled_alone_unless_it_changes_a_declaration(tmp_path, old, new, is_compiled_alone):
    source, patch = tmp_path / "Rule.java", tmp_path / "fault.patch"
    source.write_text(SOURCE)
    patch.write_text(f"--- a/Rule.java\n+++ b/Rule.java\n@@ -1 +1 @@\n-{SOURCE}+{SOURCE.replace(old, new)}")
    javac([source], [], tmp_path / "whole")
    classes = compile_patched(patch, tmp_path, [tmp_path / "whole"], tmp_path / "patched")
    assert (classes is not None) == is_compiled_alone
    assert source.read_text() == SOURCE
