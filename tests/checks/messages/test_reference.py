"""docs/reference/events.md tells every command and every result: from the schemas, with examples that fit them. `LEASE_TEST_WRITE=1` writes it anew."""
import json
import re
import textwrap

import pytest

import examples
import test_records as records
from pages import PAGES, blocks, cell, compare, path_of, table

pytestmark = pytest.mark.default

WIDTH = 150
COMMON = ("number", "outcome", "kind", "lease", "command", "origin")
LEASE = "`fence`, `claim_id`, `holder`, `since`, `until`, `remaining_ms`, `state`"
GRANT = ("holder", "fence", "claim_id", "token")


def merged(schema, documents):
    """A part with what it refers to; its own words come first."""
    found = {}
    for part in (schema, *schema.get("allOf", ())):
        if "$ref" in part:
            name, path = part["$ref"].split("#/definitions/")
            part = {**merged(documents[name]["definitions"][path], documents), **part}
        found = {**part, **found}
    return found


def form(schema, documents):
    """What a value must be, in a few words."""
    part = merged(schema, documents)
    if len(part.get("enum", ())) > 20:
        return "[outcome](#outcomes), `dead` or `imported`"
    if "enum" in part:
        return ", ".join(f"`{value}`" for value in part["enum"])
    if "anyOf" in part:
        return " or ".join(form(one, documents) for one in part["anyOf"])
    least, most = part.get("minimum"), part.get("maximum")
    if part.get("type") == "integer":
        return "number" + (f", {least} to {most}" if most else f" from {least}" if least is not None else "")
    if part.get("type") == "array":
        return f"list of {part['minItems']} to {part['maxItems']}" if "maxItems" in part else "list"
    return {"string": "text", "boolean": "true or false", "null": "null"}.get(part.get("type"), part.get("type", "value"))


def members(schema, documents, told=None, command=None):
    """A row for each; the four of a grant, which the page explains once, are one. `told` has the rows of earlier commands, which are not repeated."""
    needed, parts = schema.get("required", ()), dict(schema["properties"])
    rows = []
    if set(GRANT) <= set(needed):
        rows.append(("*the grant*", "", ", ".join(f"`{name}`" for name in GRANT)))
        parts = {name: part for name, part in parts.items() if name not in GRANT}
    rows += [(f"`{name}`" + ("" if name in needed else "?"), form(part, documents), cell(merged(part, documents).get("description", "")))
             for name, part in parts.items()]
    if told is not None:
        earlier = [told.setdefault(row, command) for row in rows]
        if len(rows) > 1 and len(set(earlier)) == 1 and earlier[0] != command:
            return f"Fields: {', '.join(row[0] for row in rows)}, as in `{earlier[0]}`.\n"
        rows = [row if first == command else (row[0], "", f"As in `{first}`") for row, first in zip(rows, earlier)]
    return table("| Field | Type | Meaning |", rows)


def as_json(value):
    """Compact, and broken where a line would be too long."""
    text = json.dumps(value, ensure_ascii=False)
    return "\n".join(textwrap.wrap(text, WIDTH, break_long_words=False, break_on_hyphens=False, subsequent_indent=" ")) + "\n"


def test_reference__of_commands(schemas):
    parts, told = [], {}
    for command in examples.GOOD:
        schema = schemas.documents[f"command.{command}.json"]
        event = examples.shown(command)
        assert schemas.error("event.json", event) is None
        one = schema["oneOf"][0] if "oneOf" in schema else schema
        data = {name: value for name, value in event["data"].items() if name not in GRANT or "token" not in event["data"]}
        example = f"\n```json\n{as_json(data)}```\n" if data and command not in ("retry", "resume", "dismiss", "retire") else ""
        parts.append(f"### {command}\n\n{schema['description']}\n\n{members(one, schemas.documents, told, command)}{example}")
    compare("events.md", "commands", "\n".join(parts))


def record(probe, event, kind):
    encoded = records._encode(probe, event, records.ROWS[event])
    return records._value(encoded[kind])


def test_reference__of_results(schemas, probe):
    parts = [members(schemas.documents["result.json"], schemas.documents)]
    events = {}
    for event in records.ROWS:
        value = record(probe, event, "result")
        assert schemas.error("result.json", value) is None
        if event == "granted":
            parts.append(f"```json\n{as_json(value)}```\n")
        else:
            names = ", ".join(f"`{name}`" for name in value if name not in COMMON)
            events.setdefault(names.replace(LEASE, "*the lease*"), []).append(f"`{event}`")
    rows = [(", ".join(alike), names) for names, alike in events.items()]
    parts.append(table("| Outcome | Further fields of a typical result |", rows))
    compare("events.md", "results", "\n".join(parts))


def test_reference__of_a_grant_and_a_state(schemas, probe):
    compare("events.md", "grant", "".join(f"```json\n{as_json(record(probe, 'granted', kind))}```\n" for kind in ("grant", "state")))


def test_reasons__are_all_explained(probe):
    names = probe.run("names")[0]
    told = re.search(r"## Invalid input\n(.*?)\n## ", path_of("events.md").read_text(encoding="utf-8"), re.S).group(1)
    assert re.findall(r"^[|] `(\w+)` [|]", told, re.M) == names["dead_letter"] + names["malformed"]


def test_events_in_the_text__fit_the_schemas(schemas):
    """An ellipsis stands for an id or a token."""
    seen = 0
    for page in PAGES:
        for _, line, text in blocks(page.read_text(encoding="utf-8"), "json"):
            text = text.replace('"claim_id": "…"', f'"claim_id": "{examples.CLAIM_ID}"').replace('"token": "…"', f'"token": "{examples.TOKEN}"')
            value = json.loads(text)
            if "specversion" in value:
                assert schemas.error("event.json", value) is None, f"{page.name}:{line}"
                seen += 1
    assert seen >= 3
