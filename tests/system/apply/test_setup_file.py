"""The set-up file as people save it, and its mistakes. No server is needed."""

import subprocess

import pytest

from leasectl import DATA, YES, Leasectl
from pages import snippet

pytestmark = pytest.mark.default

FILE = snippet("setup-file.md", "file")


@pytest.fixture
def read(build, tmp_path):
    def read(data, option="--print-migration=postgresql"):
        (tmp_path / "leasehold.ini").write_bytes(data if isinstance(data, bytes) else data.encode())
        return Leasectl(f"{build}/coordinator/cli/leasectl")("apply", tmp_path / "leasehold.ini", option)

    return read


@pytest.mark.parametrize(
    "text",
    [
        "\ufeff" + FILE.replace("\n", "\r\n"),
        FILE.replace("\n", " \t# 주석\n").rstrip(),
        FILE.replace(" = ", ":").replace("[guard ", "[ Guard  ").replace("leave_open", "  Leave-Open"),
        FILE.replace("= shop_app", '= "shop_app"'),
    ],
    ids=["notepad", "comments", "spelling", "quotes"],
)
def test_other_forms__mean_the_same(read, text):
    assert read(text).check(YES).out == read(FILE).check(YES).out


@pytest.mark.parametrize(
    ("old", "new", "message"),
    [
        ("leave_open", "leave_opne", ":7: unknown key 'leave_opne'; did you mean 'leave_open'?"),
        ("[transfers]", "[transfer]", ":9: unknown section 'transfer'; did you mean 'transfers'?"),
        ("25/s", "fast", ":10: rate"),
        ("rate = 25/s", "bundle = 10", ":10: transfers cannot be bundled"),
        ("rate = 25/s", "rate = 1\nrate = 2", ":11: this section has rate twice"),
        ("[files]", "[files transfers]", ":12: line 9 has declared transfers already"),
        ("child = share", "child = share,\n  bonus", ":6: child has no value"),
        ("name = shop\n", "", "needs a section [application] with a name"),
        ("login = shop_app", "keep_effects = 1d", ":3: keep_effects must be a duration of at least 30d"),
        ("shop_app", "'shop'@'%'", ":3: write a login without quotes"),
    ],
)
def test_mistake__is_named_with_its_line(read, old, new, message):
    assert message in read(FILE.replace(old, new)).check(DATA).err


def test_several_mistakes__are_named_together(read):
    said = read(
        FILE.replace("child", "chlid").replace("[transfers]", "[transfer]").replace("[files]", "[files]\nbugdet = 1")
    )
    assert all(
        words in said.check(DATA).err
        for words in (":6: unknown key", "Line 9: unknown section", "Line 13: unknown key")
    )
    assert "rate" not in said.err


@pytest.mark.parametrize("encoding", ["utf-16", "cp949"])
def test_other_encoding__is_refused(read, encoding):
    assert "as UTF-8" in read(FILE.replace("= share", "= 지분").encode(encoding)).check(DATA).err


def test_principal__stays_text_in_the_script(read, tmp_path):
    principal = "User:CN=$(touch hit) o'neil `touch hit`"
    script = read(f"{FILE}[kafka]\napplication = {principal}\ncoordinator = c\noperator = o\n", "--print-acls").check(
        YES
    )
    done = subprocess.run(
        ["sh", "-c", script.out], env={"KAFKA_ACLS": "echo"}, cwd=tmp_path, capture_output=True, check=True
    )
    assert principal in done.stdout.decode() and not (tmp_path / "hit").exists()
