# ctest: LABEL docs TIMEOUT 60
"""The manual's figures are those that `./dev bench -- --save` has kept. `LEASE_TEST_WRITE=1` writes the table anew."""

import re
import runpy

from pages import ROOT, cell, compare, path_of, table

BENCH = runpy.run_path(str(ROOT / "tests/bench/saved_figures.py"))
NUMBER = re.compile(r"\d+(?:,\d{3})*(?:\.\d+)?")


def shown(value):
    return f"{value:,.0f}" if value >= 20 or value == int(value) else f"{value:.2f}"


def test_table__has_each_row_as_it_was_saved():
    measured = [row for row in BENCH["ROWS"] if row[0] not in BENCH["NEW"]]
    saved, names = BENCH["load"](), [name for name, *_ in measured]
    assert not BENCH["NEW"] & set(saved), "remove is_new from the rows that have a figure now"
    assert list(saved) == names, "measure the missing rows with ./dev bench -- --save --only PART"
    machines = list(dict.fromkeys(row["hardware"] for row in saved.values()))
    rows = [
        (
            f"`{name}`",
            f"**{shown(row['value'])}** ({better} is better)<br>{cell(row['behind']).replace('; ', '<br>')}",
            f"{cell(what)}.<br>`{row['command']}` on machine {machines.index(row['hardware']) + 1}",
        )
        for (name, _, better, what), row in zip(measured, saved.values(), strict=True)
    ]
    legend = "".join(f"- Machine {number}: {text}.\n" for number, text in enumerate(machines, 1))
    compare("benchmarks.md", "figures", f"{legend}\n{table('| Row | Figure | Method |', rows)}")


def test_performance__quotes_only_figures_of_the_rows_that_it_names():
    """In a table whose last column names rows, the cells between the first and the last quote them."""
    saved, quoted = BENCH["load"](), 0
    for line in path_of("performance.md").read_text(encoding="utf-8").splitlines():
        if names := re.search(r"\| ((?:`\w+`(?:, )?)+) \|$", line):
            rows = [saved[name] for name in re.findall(r"\w+", names[1])]
            known = NUMBER.findall(" ".join(f"{shown(row['value'])} {row['behind']}" for row in rows))
            figures = NUMBER.findall(" ".join(line.split(" | ")[1:-1]))
            assert figures and set(figures) <= set(known), line
            quoted += 1
    assert quoted > 20
