#!/usr/bin/env python3
"""Writes everything that is made from the catalogue in findings/."""

import json
import pathlib
import re
import runpy
import tomllib
from collections.abc import Iterator
from typing import Any, NamedTuple

ROOT = pathlib.Path(__file__).resolve().parents[2]
NOTICE = "Written by tools/findings/generate.py from findings/. Do not edit."
GROUPS = {"problems": "Problems", "jobs": "Jobs", "money": "Money", "files": "Files", "checks": "Checks"}
# In the order in which lease.run_choices passes them.
COMMAND_HOLES = ("run", "job", "safe_command", "who", "earlier_run", "despite", "finding", "doubts", "release_run")
Entry = dict[str, Any]


class Message(NamedTuple):
    name: str
    text: str
    """With numbered holes."""
    holes: int
    code: str | None
    only: str | None


def read(name: str) -> Entry:
    return tomllib.loads((ROOT / "findings" / f"{name}.toml").read_text(encoding="utf-8"))


def unwrap(text: str) -> str:
    return re.sub(r"(?<!\n)\n(?!\n)", " ", text)


def read_findings() -> dict[str, Entry]:
    findings: dict[str, Entry] = {}
    for group in GROUPS:
        for code, entry in read(group).items():
            if code in findings:
                raise ValueError(f"the code {code} has two entries")
            inherited = findings[entry["problem"]]["severity"] if "problem" in entry else None
            severity = entry.get("severity") or inherited or ("notice" if entry.get("is_check") else "error")
            findings[code] = entry | {"group": group, "severity": severity, "explanation": unwrap(entry["explanation"])}
    return findings


FINDINGS, CHOICES = read_findings(), read("choices")


def read_messages() -> Iterator[Message]:
    def of(name: str, text: str, code: str | None, only: str | None) -> Message:
        holes = list(dict.fromkeys(re.findall(r"\{(\w+)\}", text)))
        numbered = re.sub(r"\{(\w+)\}", lambda hole: f"{{{holes.index(hole[1])}}}", unwrap(text))
        return Message(name.upper(), numbered, len(holes), code, only)

    for code, entry in FINDINGS.items():
        own = {code: entry["message"]} if "message" in entry else {}
        yield from (of(name, text, code, entry.get("only")) for name, text in (own | entry.get("messages", {})).items())
    phrases = read("phrases")
    yield from (of(name, text, None, "python") for name, text in phrases.pop("python").items())
    yield from (of(name, text, None, None) for name, text in phrases.items())


def quote(text: str | None, null: str) -> str:
    """A literal of C, Java and Python."""
    return null if text is None else json.dumps(text, ensure_ascii=False)


def write_python() -> str:
    own = (one for one in read_messages() if one.only != "java")
    lines = "".join(f"{one.name} = Message({quote(one.code, 'None')}, {quote(one.text, '')})\n" for one in own)
    java_codes = sorted({message.code for message in read_messages() if message.code and message.only == "java"})
    lines += f"\n# Java may have stored a reason with one of these.\nMessage.codes.update({json.dumps(java_codes)})\n"
    return f'"""{NOTICE}"""\n\nfrom ._reason import Message\n\n{lines}'


def write_java() -> str:
    own = (one for one in read_messages() if one.only != "python")
    line = "    Message {} = new Message({}, {});\n"
    lines = "".join(line.format(one.name, quote(one.code, "null"), quote(one.text, "")) for one in own)
    codes = ", ".join(quote(code, "") for code in sorted({one.code for one in read_messages() if one.code}))
    lines += f"    java.util.Set<String> CODES = java.util.Set.of({codes});\n"
    return f"package leasehold.internal.text;\n\n/** {NOTICE} */\npublic interface Messages {{\n{lines}}}\n"


def write_c() -> str:
    def c(text: str | None) -> str:
        return quote(text, "NULL")

    text = f"/* {NOTICE} */\nconst struct problem_type problem_types[] = {{\n"
    for code, one in read("problems").items():
        values = [c(code), f"PROBLEM_{one['severity'].upper()}", f"PROBLEM_OF_{one['area'].upper()}", c(one["title"])]
        values += [c(unwrap(one["meaning"])), c(" ".join(one.get("alerts", ())) or None), c(one.get("list"))]
        values += [str(one.get("counted_max", 0)), json.dumps(one.get("is_in_application", False))]
        text += f"    {{{', '.join(values)}}},\n"
    text += "    {0},\n};\n\nconst struct finding_type finding_types[] = {\n"
    for code, one in FINDINGS.items():
        problem = code if one["group"] == "problems" else one.get("problem")
        choices = "\n".join(map(describe_choice, one.get("choices", ()))) or None
        values = [c(code), c(one["title"]), c(one["severity"]), c(problem), c(explanation_of(one)), c(choices)]
        values += [c(one.get("see")), *(json.dumps(one.get(key, False)) for key in ("holds_release", "is_check"))]
        text += f"    {{{', '.join(values)}}},\n"
    return text + "    {0},\n};\n"


def write_sql() -> str:
    def sql(text: str | None) -> str:
        return "NULL" if text is None else "'" + unwrap(text).replace("'", "''") + "'"

    def array(names: list[str] | None) -> str:
        return f"{sql(names and '{' + ','.join(name for name in names if CHOICES[name]) + '}' or None)}::text[]"

    holes = {name: f"%{number}$s" for number, name in enumerate(COMMAND_HOLES, 1)}
    choices = ",\n".join(
        f"  ({sql(name)}, {sql(one['condition'])}, {sql(one['command'].format(**holes))}, {sql(one.get('destroys'))})"
        for name, one in CHOICES.items()
    )
    findings = ",\n".join(
        f"  ({sql(code)}, {array(one.get('choices'))}, {array(one.get('forbids'))})" for code, one in FINDINGS.items()
    )
    return f"""-- {NOTICE}
SET LOCAL ROLE lease_owner;

CREATE OR REPLACE VIEW lease.choice_types (name, condition, command, destroys) AS VALUES
{choices};
COMMENT ON VIEW lease.choice_types IS 'What an operator can do about a run. Internal.';

CREATE OR REPLACE VIEW lease.finding_types (code, choices, forbids) AS VALUES
{findings};
COMMENT ON VIEW lease.finding_types IS 'The choices that each finding offers or rules out. Internal.';
GRANT SELECT ON lease.choice_types, lease.finding_types TO lease_coordinator, lease_reader;

RESET ROLE;
"""


def explanation_of(entry: Entry) -> str:
    """A problem's begins with its meaning, which says more exactly what its title says."""
    if "meaning" not in entry:
        return str(entry["explanation"])
    meaning = unwrap(entry["meaning"])
    if not meaning.startswith("lease."):
        meaning = meaning[0].upper() + meaning[1:]
    return f"{meaning}. {entry['explanation']}"


def describe_choice(name: str) -> str:
    one = CHOICES[name]
    holes = dict(
        zip(
            COMMAND_HOLES,
            (
                "RUN",
                "JOB",
                "",
                "--actor NAME --reason TEXT",
                "EARLIER_RUN",
                " [--despite JOBS]",
                " --finding CODE [--seen TOKEN]",
                " --doubts --seen TOKEN",
                "RELEASE_RUN",
            ),
            strict=True,
        )
    )
    condition, command = unwrap(one["condition"]), one["command"].format(**holes)
    loss = f" (this destroys {unwrap(one['destroys'])})" if "destroys" in one else ""
    return f"- {condition[0].upper()}{condition[1:]}{loss}: " + (
        f"`{command}`" if command else "the entry's own command"
    )


def write_choices(code: str, one: Entry) -> str:
    """A list of several choices stands once on the page."""
    choices = one.get("choices", ())
    first = next(name for name, other in FINDINGS.items() if other.get("choices", ()) == choices)
    if len(choices) > 1 and first != code:
        return f"The choices are those of [`{first}`](#{first})."
    return "\n".join(map(describe_choice, choices))


def write_alerts(one: Entry) -> str:
    rules = (ROOT / "deploy/prometheus/rules.yml").read_text(encoding="utf-8")
    severities = dict(re.findall(r"- alert: (\w+).*?severity: (\w+)", rules, re.DOTALL))
    alerts = [
        f"`{alert}`" if severities[alert] == one["severity"] else f"`{alert}` ({severities[alert]})"
        for alert in one["alerts"]
    ]
    return f"Alerts: {', '.join(alerts)}."


def write_entry(code: str, one: Entry) -> str:
    facts = [f"Listed under [`{one['problem']}`](#{one['problem']})."] if "problem" in one else []
    facts += [f"Severity: {one['severity']}."] * (one["group"] == "problems")
    facts += [write_alerts(one)] if "alerts" in one else []
    facts += ["It is found only in the application's database."] * ("is_in_application" in one)
    facts += ["In a sealed period, it holds the release."] * ("holds_release" in one)
    facts += [f"See [{one['see'].partition('#')[0].partition('/')[2]}](../{one['see']})."] if "see" in one else []
    parts = [
        f"### {code}",
        explanation_of(one) if "meaning" in one else f"{one['title']}. {explanation_of(one)}",
        write_choices(code, one),
    ]
    return "\n\n".join(filter(None, [*parts, " ".join(facts)]))


def write_page() -> str:
    parts = [(ROOT / "findings/introduction.md").read_text(encoding="utf-8").rstrip(), f"<!-- {NOTICE} -->"]
    for group, title in GROUPS.items():
        parts += [f"## {title}", *(write_entry(code, one) for code, one in FINDINGS.items() if one["group"] == group)]
    return "\n\n".join(parts).replace("](../docs/", "](../") + "\n"


OUTPUTS = {
    "clients/python/src/leasehold/_messages.py": write_python,
    "clients/java/client/src/main/java/leasehold/internal/text/Messages.java": write_java,
    "coordinator/report/catalogue.inc": write_c,
    "sql/views/R__catalogue.sql": write_sql,
    "docs/reference/findings.md": write_page,
    **runpy.run_path(str(ROOT / "tools/findings/transfer_states.py"))["OUTPUTS"],
    **runpy.run_path(str(ROOT / "tools/findings/shared_sql.py"))["OUTPUTS"],
    **runpy.run_path(str(ROOT / "tools/findings/approval_page.py"))["OUTPUTS"],
    **runpy.run_path(str(ROOT / "tools/findings/entities.py"))["OUTPUTS"],
}

if __name__ == "__main__":
    for path, write in OUTPUTS.items():
        (ROOT / path).write_text(write(), encoding="utf-8")
