"""The manual's figures are those that `./dev bench -- --save` has kept. `LEASE_TEST_WRITE=1` writes the table anew."""

import runpy

import pytest

from pages import ROOT, cell, compare, table

pytestmark = pytest.mark.default

BENCH = runpy.run_path(str(ROOT / "tests/bench/saved_figures.py"))
QUESTIONS = {
    "jobs": "What does protection cost a job?",
    "transfers": "How fast are transfers sent?",
    "guards": "What does a guard cost my own writes?",
    "files": "What does deleting files cost?",
    "starts": "How long does a run take to start and end?",
    "items": "How many items can workers finish?",
    "capacity": "How much can one coordinator do and store?",
    "operators": "How long does an operator wait?",
}


def shown(value):
    return f"{value:,.0f}" if value >= 20 or value == int(value) else f"{value:.2f}"


def test_table__has_each_row_as_it_was_saved():
    saved, topics = BENCH["load"](), BENCH["TOPICS"]
    assert set(topics) <= set(saved), "measure the missing rows with ./dev bench -- --save --only PART"
    machines = list(dict.fromkeys(saved[name]["hardware"] for name in topics))
    sections = {topic: [] for topic in QUESTIONS}
    for name, _, better, what in BENCH["ROWS"]:
        if name in topics:
            row = saved[name]
            figure = f"{shown(row['value'])} ({better} is better)<br>{cell(row['behind']).replace('; ', '<br>')}"
            method = f"{cell(what)}.<br>`{row['command']}` on machine {machines.index(row['hardware']) + 1}"
            sections[topics[name]].append((f"`{name}`", figure, method))
    text = "".join(f"- Machine {number}: {machine}.\n" for number, machine in enumerate(machines, 1))
    for topic, rows in sections.items():
        text += f"\n## {QUESTIONS[topic]}\n\n{table('| Row | Figure | Method |', rows)}"
    compare("benchmarks.md", "figures", text)
