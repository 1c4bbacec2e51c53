"""The library as a stranger finds it: installed, with pkg-config and as a CMake package, shared and static, from C and C++."""
import os
import pathlib
import re
import subprocess

import pytest

from pages import snippets
from stranger import SAYS, settle

pytestmark = pytest.mark.no_sanitizer

ROOT = pathlib.Path(__file__).resolve().parents[3]


def run(*words, **options):
    done = subprocess.run([str(word) for word in words], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=200,
                          **options)
    assert done.returncode == 0, done.stdout
    return done.stdout


@pytest.fixture(scope="module")
def installed(build, tmp_path_factory):
    """A prefix with what `cmake --install` of worker/ puts there, and a program that uses it."""
    prefix = tmp_path_factory.mktemp("prefix")
    run("cmake", "--install", pathlib.Path(build) / "worker", "--prefix", prefix)
    settle(prefix)
    return prefix


def library_folder(prefix):
    return next(prefix.rglob("lease-worker.pc")).parent.parent


def test_installed__has_what_the_header_says_and_nothing_else(installed):
    names = run("nm", "-D", "--defined-only", library_folder(installed) / "liblease-worker.so").split("\n")
    exported = {line.split()[2].split("@")[0] for line in names if " T " in line}
    header = (ROOT / "worker" / "lease_worker.h").read_text()
    declared = set(re.findall(r"LEASE_API [^;]*?\b(lease_[a-z_]+)\(", header))
    assert declared == exported


def test_installed__is_found_by_pkg_config(installed):
    environment = dict(os.environ, PKG_CONFIG_PATH=str(library_folder(installed) / "pkgconfig"))
    flags = run("pkg-config", "--define-prefix", "--cflags", "--libs", "lease-worker", env=environment).split()
    run("cc", "-Wall", "-Wextra", "-Werror", "-std=c11", "program.c", "-o", "by-pkg-config", *flags, cwd=installed)
    found = run(installed / "by-pkg-config", env=dict(os.environ, LD_LIBRARY_PATH=str(library_folder(installed))))
    assert found == SAYS


def test_installed__compiles_the_example_of_the_documentation(installed):
    for example in snippets("c.md", "worker", "run"):
        (installed / "example.c").write_text(example)
        run("cc", "-Wall", "-Wextra", "-Werror", "-std=gnu11", f"-I{installed}/include", "-c", "example.c", cwd=installed)


def test_installed__is_found_by_cmake(installed):
    run("cmake", "-G", "Ninja", "-S", installed, "-B", installed / "build", f"-DCMAKE_PREFIX_PATH={installed}")
    run("cmake", "--build", installed / "build")
    for program in ("shared", "static", "plus"):
        assert run(installed / "build" / program) == SAYS, program
    needed = run("readelf", "-d", installed / "build" / "static")
    assert "liblease-worker" not in needed and "librdkafka" in needed
