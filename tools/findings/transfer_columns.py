"""Writes the clients' definitions of the tables of transfers, from the statements with which leasectl creates them."""

import pathlib
import textwrap

QUERIES = "coordinator/cli/appdb/queries"
FOLDER = pathlib.Path(__file__).resolve().parents[2] / QUERIES
NOTICE = f"Written by tools/findings/generate.py from {QUERIES}/. Do not edit."
TABLES = ("due", "transfer", "return")


def read_literals(table: str) -> list[str]:
    """Returns the table's columns and key as quoted pieces, each of which fits a line."""
    statement = (FOLDER / f"{table}_table.sql").read_text(encoding="utf-8")
    columns = statement.split(f"leasehold_{table} (")[1].rstrip().removesuffix(")")
    pieces = textwrap.wrap(" ".join(columns.split()), width=80, drop_whitespace=False)
    return [f'"{piece}"' for piece in pieces]


def write_python() -> str:
    entries = ""
    for table in TABLES:
        columns = "\n    ".join(read_literals(table))
        entries += f'    "{table}": {columns},\n'
    return f'"""{NOTICE}"""\n\nCOLUMNS = {{\n{entries}}}\n'


def write_java() -> str:
    entries = []
    for table in TABLES:
        columns = "\n                    + ".join(read_literals(table))
        entries.append(f'\n            "leasehold_{table}", {columns}')
    return (
        f"package leasehold.internal.money;\n\nimport java.util.Map;\n\n/** {NOTICE} */\n"
        f"interface TransferColumns {{\n    Map<String, String> BY_TABLE = Map.of({','.join(entries)});\n}}\n"
    )


OUTPUTS = {
    "clients/python/src/leasehold/_money/transfer_columns.py": write_python,
    "clients/java/client/src/main/java/leasehold/internal/money/TransferColumns.java": write_java,
}
