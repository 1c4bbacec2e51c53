"""Compiles only the Java files that a patch changes. Their classes then precede the client's on the class path."""

import re
import shutil
import subprocess

from kafka import JVM_QUICK
from processes import run
from spring_builds import javac, join


def declarations(classes, classpath):
    """Returns what other files are compiled against: signatures, and constants, which javac copies into their users."""
    javap = ["javap", f"-J{JVM_QUICK[0]}", "-package", "-constants", "-cp", join(classpath), *classes]
    return subprocess.run(javap, capture_output=True, check=False).stdout


def compile_patched(patch, tree, classpath, folder):
    """Returns the folder of the classes, or None if the patch changes a declaration, and so affects other files."""
    names = re.findall(r"(?m)^\+\+\+ b/(.*)$", patch.read_text(encoding="utf-8"))
    if not all(name.endswith(".java") and (tree / name).exists() for name in names):
        return None
    for name in names:
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(tree / name, folder / name)
    run(["git", "apply", patch], cwd=folder, env={"GIT_CEILING_DIRECTORIES": str(folder.parent)})
    target = folder / "classes"
    javac([folder / name for name in names], classpath, target)
    classes = [path.relative_to(target).with_suffix("") for path in target.rglob("*.class")]
    return target if declarations(classes, [target]) == declarations(classes, classpath) else None
