"""The benchmarks' rows, and each one's current figure. docs/reference/benchmarks.md is generated from them."""

import datetime
import json
import os
import re
import subprocess
import tomllib
from pathlib import Path

HERE = Path(__file__).parent
SAVED = HERE / "figures.json"
_DEFINED = tomllib.loads((HERE / "rows.toml").read_text(encoding="utf-8"))
ROWS = [(name, row.get("aim"), row["better"], row["what"]) for name, row in _DEFINED.items()]
TOPICS = {name: row["topic"] for name, row in _DEFINED.items() if "topic" in row}


def load():
    return json.loads(SAVED.read_text(encoding="utf-8"))


def hardware(postgresql):
    cpu = Path("/proc/cpuinfo").read_text(encoding="utf-8")
    model = re.search(r"^model name\s*: (.*)", cpu, re.MULTILINE)
    gigabytes = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") / 2**30
    return (
        f"{len(os.sched_getaffinity(0))} {'virtual ' * (' hypervisor' in cpu)}cores of "
        f"{model[1] if model else os.uname().machine}, {gigabytes:.0f} GB of memory, PostgreSQL {postgresql.split()[0]}"
    )


def save(measured, command, postgresql):
    """`measured` has each row's value and the figures behind it. The other rows keep theirs."""
    method = {
        "command": command,
        "hardware": hardware(postgresql),
        "commit": subprocess.check_output(["git", "rev-parse", "--short", "HEAD"], cwd=HERE, text=True).strip(),
        "date": f"{datetime.datetime.now(datetime.UTC):%Y-%m-%d}",
    }
    figures = load() | {
        name: {"value": round(value, 4), "behind": behind} | method for name, (value, behind) in measured.items()
    }
    ordered = {name: figures[name] for name, *_ in ROWS if name in figures}
    SAVED.write_text(json.dumps(ordered, indent=1, ensure_ascii=False) + "\n", encoding="utf-8")
