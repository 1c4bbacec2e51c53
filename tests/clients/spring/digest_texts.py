"""Checks the text that the Java client digests for each type of value."""

import hashlib
import re
import subprocess

from java_client import JAVA
from kafka import JVM_QUICK
from processes import run
from services import PROBES
from spring_builds import compile_java, join, libraries, mysql_jdbc_url, starter

VALUES = {
    "int(5) zerofill": "7",
    "bigint unsigned": "18446744073709551615",
    "decimal(20, 10)": "0.00000001",
    "float": "1.1",
    "double": "1e20",
    "boolean": "2",
    "bit(1)": "1",
    "bit(16)": "16706",
    "year": "2026",
    "date": "'2026-01-02'",
    "time(2)": "'-100:00:01.5'",
    "datetime": "'1000-01-02 03:04:05'",
    "datetime(3)": "'2026-01-02 03:04:05.12'",
    "datetime(6)": "'2026-03-08 02:30:00'",  # the clocks of New York skip this hour
    "timestamp(2) NULL": "'2026-01-02 03:04:05.1'",
    "json": """'{"a": ["정산", 1.50]}'""",
    "varchar(9) CHARSET latin1": "'é'",
    "text CHARSET utf8mb4": "'é😀'",
    "enum('a', 'b')": "'b'",
    "set('a', 'b')": "'a,b'",
    "varbinary(9)": "x'00ff80'",
    "blob": "x'c328'",
}


def text_of(value):
    """Of one row with that value, and one with NULL."""
    rows = (len(value).to_bytes(4, "big") + value, b"\xff" * 4)
    return f"2 {sum(int.from_bytes(hashlib.sha256(row).digest(), 'big') for row in rows) % 2**256:064x}"


def check_text(server, driver):
    database = server.create_database()
    database.query(f"CREATE TABLE t ({', '.join(f'c{at} {type}' for at, type in enumerate(VALUES))})")
    database.query(f"INSERT INTO t VALUES ({', '.join(VALUES.values())}), ({', '.join(['NULL'] * len(VALUES))})")
    queries = [f"SELECT c{at} FROM t" for at in range(len(VALUES))]
    client = [server.client_program(), "--no-defaults", "-NBr", "--default-character-set=utf8mb4", "-h127.0.0.1"]
    client += [f"-P{server.port}", f"-u{server.user}", f"-p{server.password}", database.name, "-e"]
    shown = (subprocess.check_output([*client, f"{query} WHERE c0 IS NOT NULL"])[:-1] for query in queries)
    expected = dict(zip(VALUES, map(text_of, shown), strict=True))

    jars = starter() + libraries(4)
    java = [*JAVA, *JVM_QUICK, "-Duser.timezone=America/New_York", "-cp"]
    java += [join([compile_java("watch", [PROBES / "WatchProbe.java"], jars), *jars]), "WatchProbe"]
    for options in ("", "&useServerPrepStmts=true&tinyInt1isBit=false"):
        said = run([*java, mysql_jdbc_url(database, driver) + "&allowPublicKeyRetrieval=true" + options, *queries])
        assert dict(zip(VALUES, re.findall(r"(?m)^text (.*)", said), strict=True)) == expected
    database.drop()
