"""The catalogue in findings/ agrees with what is made from it, and with the code that uses it."""

import ast
import importlib.util
import re

import pytest

from pages import ROOT

pytestmark = pytest.mark.default

spec = importlib.util.spec_from_file_location("generate", ROOT / "tools/findings/generate.py")
generate = importlib.util.module_from_spec(spec)
spec.loader.exec_module(generate)
MESSAGES = {one.name: one for one in generate.read_messages()}


@pytest.mark.parametrize("path", generate.OUTPUTS)
def test_output__is_current(path):
    assert (ROOT / path).read_text(encoding="utf-8") == generate.OUTPUTS[path](), "run tools/findings/generate.py"


def python_calls():
    """The name and the number of arguments. That is None where the code picks one of two messages."""
    for path in (ROOT / "clients/python/src").rglob("*.py"):
        tree = ast.parse(path.read_text(encoding="utf-8"))
        calls = {}
        for node in ast.walk(tree):
            if isinstance(node, ast.Call):
                is_reason = getattr(node.func, "attr", None) == "reason"
                calls[id(node.func.value if is_reason else node.func)] = len(node.args)
        for node in ast.walk(tree):
            if isinstance(node, ast.Attribute) and getattr(node.value, "id", None) == "messages":
                yield node.attr, calls.get(id(node))


def java_calls():
    for path in (ROOT / "clients/java").glob("*/src/main/**/*.java"):
        text = re.sub(r""""(?:[^"\\\n]|\\.)*"|'[^\\]'""", "0", path.read_text(encoding="utf-8"))
        for call in re.finditer(r"\bMessages\.([A-Z_]+)\.(?:of|reason)\(", text):
            rest = text[call.end() :]
            while inner := re.match(r"([^()]*)(\((?:[^()]*\()*)[^()]*\)", rest):
                rest = inner[1] + inner[2][:-1] + rest[inner.end() :]
            arguments = rest[: rest.index(")")]
            yield call[1], arguments.count(",") + bool(arguments or not text[call.end() :].startswith(")"))


@pytest.mark.parametrize(("client", "find_calls"), [("python", python_calls), ("java", java_calls)])
def test_client__uses_each_message_with_its_arguments(client, find_calls):
    calls = list(find_calls())
    assert {name for name, _ in calls} == {name for name, one in MESSAGES.items() if one.only in (None, client)}
    assert [name for name, count in calls if count not in (None, MESSAGES[name].holes)] == []


def test_python_exception__gets_the_reason_of_a_finding():
    """Made from the text alone, it would have no `finding`."""
    source = "".join(path.read_text(encoding="utf-8") for path in (ROOT / "clients/python/src").rglob("*.py"))
    errors = "|".join(["LeaseError", *re.findall(r"class (\w+)\(LeaseError\)", source)])
    given_as_text = re.findall(rf"\b(?:{errors})\(\s*messages\.(\w+)\(", source)
    assert given_as_text and [name for name in given_as_text if MESSAGES[name].code] == []


def test_choices__are_all_offered_and_all_known():
    view = (ROOT / "sql/views/R__views_runs.sql").read_text(encoding="utf-8")
    view += (ROOT / "sql/functions/runs/R__remedies.sql").read_text(encoding="utf-8")
    offered = {name for names in re.findall(r"'\{([a-z_,]+)\}'", view) for name in names.split(",")} - {
        "seal",
        "doubts",
    }
    offered |= {name for entry in generate.FINDINGS.values() for name in entry.get("choices", ())}
    assert offered == set(generate.CHOICES)


def test_message__leaves_room_for_its_values():
    """A reason has at most 500 characters."""
    assert [one.name for one in MESSAGES.values() if len(one.text) > 400] == []
