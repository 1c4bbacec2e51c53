"""The canonical form of a command, which the schemas describe: a second statement of what the decoder tolerates."""

import base64
import json
import pathlib
import re
from fractions import Fraction

import strict_json

SCHEMAS = pathlib.Path(__file__).resolve().parents[3] / "schemas"
COMMON = json.loads((SCHEMAS / "common.json").read_text())["definitions"]


def _is_integer(schema):
    if "$ref" in schema:
        return _is_integer(COMMON[schema["$ref"].rpartition("/")[2]])
    return schema.get("type") == "integer" or any(map(_is_integer, schema.get("allOf", ())))


def _integer_fields():
    fields = dict(COMMON)
    for path in SCHEMAS.glob("command.*.json"):
        fields |= json.loads(path.read_text()).get("properties", {})
    return {name for name, schema in fields.items() if _is_integer(schema)}


INTEGERS = _integer_fields()
NUMBER = re.compile(r"-?(0|[1-9][0-9]*)(\.[0-9]+)?([eE][+-]?[0-9]{1,4})?")
REASON = re.compile(rb'("reason"\s*:\s*)"((?:[^"\\]|\\.)*)"', re.DOTALL)


def _field(command, name, value):
    text = getattr(value, "text", value)
    if name in INTEGERS and isinstance(text, str) and len(text) <= 64 and NUMBER.fullmatch(text):
        number = Fraction(text)
        return int(number) if number.denominator == 1 and abs(number) < 2**64 else text
    if name == "items" and isinstance(value, list):
        return [data(command, item) for item in value]
    return (
        "any"
        if (command, name) in (("fail", "reason"), ("fail", "code"), ("release", "reason"), ("report", "reason"))
        else value
    )


def data(command, fields):
    if not isinstance(fields, dict):
        return fields
    return {
        name: _field(command, name, value)
        for name, value in fields.items()
        if value is not None or (command, name) == ("resolve", "fence")
    }


def event(sent):
    whole = {name: value for name, value in sent.items() if value is not None}
    if "data" not in whole and isinstance(whole.get("data_base64"), str):
        try:
            whole["data"] = strict_json.parse(base64.b64decode(whole.pop("data_base64"), validate=True) or b"{}")[0]
        except ValueError, strict_json.NotJson:
            whole["data"] = "no JSON"
    if "data" in whole:
        whole["data"] = data(str(whole.get("type")).rpartition(".")[2], whole["data"])
    return whole


def without_reason_text(value):
    return REASON.sub(rb'\1""', value)
