"""What the documents list is what there is: facts that tests are named after, named crash points and the tests that hit them."""
import pathlib
import re

import pytest

from pages import named_blocks

pytestmark = pytest.mark.default

ROOT = pathlib.Path(__file__).resolve().parents[3]
FACT = re.compile(r"(?<![A-Za-z0-9_-])F([0-9]{1,2})(?![A-Za-z0-9_-])|test_F([0-9]+)(?=_)|_F([0-9]+)(?=_)")


def text_of(*path):
    return ROOT.joinpath(*path).read_text(encoding="utf-8")


def sources(*folders, suffixes=(".c", ".h", ".py", ".sql")):
    found = {folder: [path for path in sorted((ROOT / folder).rglob("*")) if path.suffix in suffixes] for folder in folders}
    assert all(found.values()), f"a folder has no sources: {folders}"
    return [path for paths in found.values() for path in paths]


def find_some(pattern, text):
    """A check of each match would pass if there were none."""
    found = re.findall(pattern, text, re.M)
    assert found, f"{pattern} matches nothing in {text[:200]!r}"
    return found


def facts_in(path):
    return {int(next(filter(None, found))) for found in FACT.findall(path.read_text(encoding="utf-8"))}


def test_every_fact_that_a_test_names_is_explained():
    explained = {int(number) for number in find_some(r"^\| F([0-9]+) \|", text_of("tests", "facts.md"))}
    named = {number: path.name for path in sources("tests") if path != pathlib.Path(__file__).resolve() for number in facts_in(path)}
    assert len(named) > 10
    assert {number: name for number, name in named.items() if number not in explained} == {}


def test_every_fact_that_is_explained_is_named_by_the_tests_it_lists():
    for number, files in find_some(r"^\| F([0-9]+) \|(.*)$", text_of("tests", "facts.md")):
        for file in find_some(r"`([^` ]+\.(?:py|c))[`:]", files):
            assert int(number) in facts_in(ROOT / "tests" / file), f"{file} does not name F{number}"


def test_every_test_that_the_invariants_and_faults_name_exists():
    for file, name in find_some(r"`([a-z]+/[a-z_/]+\.py)(?:::(\w+))?`", text_of("RELIABILITY.md")):
        assert f"def {name or 'test_'}" in text_of("tests", file), (file, name)


def test_code_says_facts_in_words():
    assert [path.name for path in sources("common", "coordinator", "worker", "sql") if facts_in(path)] == []


def points_listed():
    """(point, file of tests) for each that CONTRIBUTING.md's table has."""
    rows = find_some(r"^\| (`.*`) \| (.*) \|$", text_of("CONTRIBUTING.md").split("## Add a crash point")[1])
    return [(point, file) for points, files in rows for point in find_some(r"`([a-z]+\.[a-z_]+)`", points)
            for file in find_some(r"`(test_[a-z_]+\.py)`", files)]


def test_every_crash_point_is_listed():
    points = {point for path in sources("common", "coordinator", "worker", suffixes=(".c",))
              for point in re.findall(r'CRASH_POINT\("([a-z_.]+)"\)', path.read_text(encoding="utf-8"))}
    assert len(points) > 15
    assert points == {point for point, _ in points_listed()}


def test_every_crash_point_is_armed_by_the_tests_that_are_said_to_hit_it():
    texts = {path.name: path.read_text(encoding="utf-8") for path in sources("tests", suffixes=(".py",))}
    assert [(point, file) for point, file in points_listed() if not re.search(rf'"{re.escape(point)}[":]', texts.get(file, ""))] == []


def test_sql_is_ascii():
    """Functions are kept by the database as they were written: a dump of it must fit databases of any encoding."""
    for path in sources("sql/migrations", "sql/functions", "sql/views", suffixes=(".sql",)):
        for number, line in enumerate(path.read_text(encoding="utf-8").splitlines(), 1):
            assert line.isascii(), f"{path.name}:{number}: {line}"


def test_blocks_that_tests_name__are_on_their_pages():
    """Most of those tests are slow, and would tell much later."""
    code = "".join(path.read_text(encoding="utf-8") for path in sources("tests", suffixes=(".py",)))
    for page, names in find_some(r'\bsnippets?\(\s*"([\w.-]+)",((?:\s*"[\w-]+",?)+)', code):
        assert set(re.findall(r"[\w-]+", names)) <= set(named_blocks(page)), page
