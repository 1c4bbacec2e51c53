"""Runs plpgsql_check on the functions that the given SQL files define, on a throwaway server that holds all of sql/."""

import os
import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import rules
from postgres import Database
from system import System, temporary_folder

ROOT = Path(__file__).resolve().parents[3]

SCRIPTS = [ROOT / "sql" / name / f"{name}.sql" for name in ("gate", "fileserver", "royalty")]
STANDALONE = ROOT / "sql/standalone"
GUARDED = (
    "CREATE TABLE checked (id int PRIMARY KEY, rate int); SELECT lease.guard_table('checked', 'checked', '{rate}');"
    "CREATE TABLE fenced (fence bigint); SELECT lease.fence_table('fenced')"
)
DEFINES_PLPGSQL = re.compile(r"\bLANGUAGE\s+'?plpgsql\b", re.IGNORECASE)

# A function belongs to the file that holds its body. A trigger function is checked for each table that uses it.
FUNCTIONS = """
SELECT DISTINCT p.oid, p.oid::regprocedure::text, p.prorettype = 'trigger'::regtype,
       coalesce(t.tgrelid, 0), t.tgoldtable, t.tgnewtable
FROM pg_proc p
JOIN pg_language l ON l.oid = p.prolang AND l.lanname = 'plpgsql'
LEFT JOIN pg_trigger t ON t.tgfoid = p.oid
WHERE strpos(%s, p.prosrc) > 0
"""
CHECK = """
SELECT lineno, level, message
FROM public.plpgsql_check_function_tb(%s::oid::regprocedure, %s::oid::regclass, oldtable => %s, newtable => %s,
                                      fatal_errors => false, extra_warnings => false)
"""


def findings(database: Database, path: Path) -> Iterator[str]:
    text = path.read_text(encoding="utf-8")
    if path not in (*SCRIPTS, *map(Path, rules.sql_files())) and path.parent != STANDALONE:
        database.query(text)
    for function, name, is_trigger, table, old_rows, new_rows in database.query(FUNCTIONS, (text,)):
        if is_trigger and not table:
            yield f"{path}: {name} cannot be checked because no trigger uses it; create one in {__file__}"
            continue
        for line, level, message in database.query(CHECK, (function, table, old_rows, new_rows)):
            yield f"{path}: {name}, line {line}: {level}: {message}"


def main(names: list[str]) -> int:
    paths = [Path(name).resolve() for name in names if DEFINES_PLPGSQL.search(Path(name).read_text(encoding="utf-8"))]
    if not paths:
        return 0
    os.environ.pop("LEASE_TEST_POSTGRES", None)  # the extension is installed for the system's own server
    with temporary_folder(in_memory=True) as folder, System(folder, parts=("database",)) as system:
        database = system.postgres.create_database()
        rules.install(database)
        for script in SCRIPTS:
            database.query(script.read_text(encoding="utf-8"))
        database.query(GUARDED)
        application, assembled = system.postgres.create_database(), Path(folder, "guard.sql")
        subprocess.run(["cmake", f"-DOUTPUT={assembled}", "-P", STANDALONE / "assemble.cmake"], check=True)
        application.query(assembled.read_text(encoding="utf-8"))
        for one in (database, application):
            one.query("CREATE EXTENSION plpgsql_check SCHEMA public")
        found = [
            finding
            for path in paths
            for finding in findings(application if path.parent == STANDALONE else database, path)
        ]
    print("\n".join(found))
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
