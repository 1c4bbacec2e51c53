"""Writes the clients' copies of the SQL that they share with leasectl: definitions of tables, and a few queries."""

import pathlib
import textwrap

QUERIES = "coordinator/cli/appdb/queries"
FOLDER = pathlib.Path(__file__).resolve().parents[2] / QUERIES
NOTICE = f"Written by tools/findings/generate.py from {QUERIES}/. Do not edit."
TABLES = ("due", "transfer", "return", "returned", "approval", "account", "entry", "statement")
TEXTS = ("differences", "account_mark", "account_mark_mysql")


def read_sql(name: str) -> str:
    """Returns the file's SQL in one line, without its comments."""
    lines = (FOLDER / f"{name}.sql").read_text(encoding="utf-8").splitlines()
    return " ".join(line.strip() for line in lines if not line.startswith("--"))


def read_columns(table: str) -> str:
    return read_sql(f"{table}_table").split(f"leasehold_{table} (")[1].removesuffix(")")


def to_literals(text: str) -> list[str]:
    """Returns the text as quoted pieces, each of which fits a line."""
    return [f'"{piece}"' for piece in textwrap.wrap(text, width=80, drop_whitespace=False)]


def write_python() -> str:
    text = f'"""{NOTICE}"""\n\nCOLUMNS = {{\n'
    for table in TABLES:
        columns = "\n    ".join(to_literals(read_columns(table)))
        text += f'    "{table}": {columns},\n'
    text += "}\n"
    for name in TEXTS:
        pieces = "\n    ".join(to_literals(read_sql(name)))
        text += f"{name.upper()} = (\n    {pieces}\n)\n"
    return text


def write_java() -> str:
    entries = []
    for table in TABLES:
        columns = "\n                    + ".join(to_literals(read_columns(table)))
        entries.append(f'\n            "leasehold_{table}", {columns}')
    text = f"package leasehold.internal.job.store;\n\nimport java.util.Map;\n\n/** {NOTICE} */\n"
    text += f"public interface SharedSql {{\n    Map<String, String> COLUMNS = Map.of({','.join(entries)});\n"
    for name in TEXTS:
        pieces = "\n            + ".join(to_literals(read_sql(name)))
        text += f"    String {name.upper()} = {pieces};\n"
    return text + "}\n"


OUTPUTS = {
    "clients/python/src/leasehold/_job/store/shared_sql.py": write_python,
    "clients/java/client/src/main/java/leasehold/internal/job/store/SharedSql.java": write_java,
}
