"""Reads the tables of this folder."""

from pathlib import Path

HERE = Path(__file__).resolve().parent


def rows(table, columns):
    """The cells of each row that has that many columns."""
    lines = (HERE / f"{table}.txt").read_text(encoding="utf-8").splitlines()
    split = ([cell.strip() for cell in line.split(" | ")] for line in lines if line and not line.startswith("#"))
    return [cells for cells in split if len(cells) == columns]
