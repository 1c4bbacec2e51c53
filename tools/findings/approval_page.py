"""Writes the clients' copies of clients/approval/, which has the approval page's rules, queries and style."""

import json
import pathlib
import re
import tomllib

SOURCE = "clients/approval"
FOLDER = pathlib.Path(__file__).resolve().parents[2] / SOURCE
NOTICE = f"Written by tools/findings/generate.py from {SOURCE}/. Do not edit."


def read(name: str) -> str:
    return (FOLDER / name).read_text(encoding="utf-8")


def read_queries() -> list[list[str]]:
    """Returns each piece's name, its condition, and its SQL in one line."""
    _, *parts = re.split(r"(?m)^-- ([a-z_]+):(.*)$", read("queries.sql"))
    pieces = zip(parts[::3], parts[1::3], parts[2::3], strict=True)
    return [[name, when.strip(), " ".join(re.sub(r"(?m)^--.*", "", sql).split())] for name, when, sql in pieces]


def read_lists() -> dict[str, tuple[str, list[list[str]]]]:
    """Returns the type of each list's entries, and their arguments."""
    page = tomllib.loads(read("page.toml"))
    tables = [[name, *map(one.get, ("when", "query", "title", "columns"))] for name, one in page.pop("tables").items()]
    lists = {key.upper(): ("Rule", [[name, *rule] for name, rule in rules.items()]) for key, rules in page.items()}
    return lists | {"TABLES": ("TableRule", tables), "QUERIES": ("Rule", read_queries())}


def to_call(constructor: str, arguments: list[str]) -> str:
    return f"{constructor}({', '.join(map(json.dumps, arguments))})"


def write_python() -> str:
    text = f'"""{NOTICE}"""\n\nfrom .rule import Rule, TableRule\n\n'
    for name, (constructor, entries) in read_lists().items():
        lines = "".join(f"    {to_call(constructor, entry)},\n" for entry in entries)
        text += f"{name} = [\n{lines}]\n"
    return f"{text}STYLE = {json.dumps(read('style.css'))}\n"


def write_java() -> str:
    text = f"package leasehold.internal.money;\n\nimport java.util.List;\n\n/** {NOTICE} */\n"
    text += "public interface PageRules {\n"
    for name, (constructor, entries) in read_lists().items():
        lines = ",".join(f"\n            new {to_call(constructor, entry)}" for entry in entries)
        text += f"    List<{constructor}> {name} = List.of({lines});\n"
    return f"{text}    String STYLE = {json.dumps(read('style.css'))};\n}}\n"


OUTPUTS = {
    "clients/python/src/leasehold/_money/page_rules.py": write_python,
    "clients/java/client/src/main/java/leasehold/internal/money/PageRules.java": write_java,
}
