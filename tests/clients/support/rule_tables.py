"""Reads the tables of rules/."""

import re
from pathlib import Path

HERE = Path(__file__).resolve().parents[1] / "rules"
SERVERS = ["postgresql", "mysql"]


def rows(table, columns):
    """The cells of each row that has that many columns."""
    lines = (HERE / f"{table}.txt").read_text(encoding="utf-8").splitlines()
    split = ([cell.strip() for cell in line.split(" | ")] for line in lines if line and not line.startswith("#"))
    return [cells for cells in split if len(cells) == columns]


def job_table(server):
    """The words of leasectl's definition of leasehold_job."""
    path = HERE.parents[2] / f"coordinator/cli/appdb/queries/job_table{'_mysql' * (server == 'mysql')}.sql"
    return re.sub("--.*", "", path.read_text(encoding="utf-8")).split()
