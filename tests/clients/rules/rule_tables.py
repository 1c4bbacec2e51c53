"""Reads the tables of this folder."""

import re
from pathlib import Path

HERE = Path(__file__).resolve().parent
SERVERS = ["postgresql", "mysql"]


def rows(table, columns):
    """The cells of each row that has that many columns."""
    lines = (HERE / f"{table}.txt").read_text(encoding="utf-8").splitlines()
    split = ([cell.strip() for cell in line.split(" | ")] for line in lines if line and not line.startswith("#"))
    return [cells for cells in split if len(cells) == columns]


def job_table(server):
    """The words of the manual's definition of leasehold_job."""
    manual = (HERE.parents[2] / "docs/jobs.md").read_text(encoding="utf-8")
    return re.findall("CREATE TABLE[^;]*", manual)[SERVERS.index(server)].split()
