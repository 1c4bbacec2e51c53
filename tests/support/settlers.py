"""One small settlement in the application's database, through each client of any source tree."""

import shlex
import subprocess
import sys
from pathlib import Path

from client_probes import compile_java, dependencies, java_library
from java_client import JAVA, ROOT, jdbc_url
from kafka import JVM_QUICK, jars
from leasectl import Leasectl
from python_client import compiled_client

CLIENTS = ("java", "python", "leasectl")
CHANGED = 65
PROGRAMS = ROOT / "tests/clients/probes"
PAYOUT = "CREATE TABLE payout (run varchar(80), chunk int, fence bigint)"


class Settler:
    """Uses the leasectl of `place`, and the client libraries of `tree`."""

    def __init__(self, place, database, tree=ROOT):
        self.database, self.tree, self.folder = database, tree, Path(place.folder)
        self.is_mysql = hasattr(database, "jdbc_url")
        self.url = database.url() if self.is_mysql else database.uri()
        self.ctl = Leasectl.of(place, app_database=self.url)

    def settle(self, client, name, chunks, ending="finish", resource="", watch=""):
        """Pays the chunks up to that number, then finishes, fails or crashes. Returns the exit status."""
        words = [name, resource, watch, str(chunks), ending]
        environment = self.ctl.environment | {"PYTHONPATH": str(compiled_client(self.tree))}
        if client == "python":
            command = [sys.executable, "-B", PROGRAMS / "settle.py", *words]
        elif client == "java":
            command = ["env", f"DATABASE={self._jdbc_url()}", *JAVA, *JVM_QUICK, "-cp", self.classpath(), "Settle"]
            command += words
        else:
            command = self._script(*words)
        done = subprocess.run(command, env=environment, capture_output=True, text=True, timeout=300, check=False)
        print(client, *words, done.returncode, done.stderr)
        return done.returncode

    def paid(self, name):
        return [chunk for (chunk,) in self.database.query("SELECT chunk FROM payout WHERE run = %s ORDER BY 1", [name])]

    def shell(self, statements):
        """A shell command that sends the statements; variables are expanded."""
        if not self.is_mysql:
            return f'psql -XqAt {shlex.quote(self.url)} -c "{statements}"'
        server = self.database.server
        login = f"-h 127.0.0.1 -P {server.port} -u {server.user} -p{server.password}"
        return f'{server.client_program()} --no-defaults {login} {self.database.name} -Ne "{statements}"'

    def _script(self, name, resource, watch, chunks, ending):
        """It has no effect keys, so it pays only the last chunk."""
        (query := self.folder / f"{name}.sql").write_text(watch)
        options = ["--resource", resource] * bool(resource) + ["--watch", query] * bool(watch)
        pay = self.shell(f"INSERT INTO payout VALUES ('{name}', {chunks}, $LEASEHOLD_FENCE)")
        end = {"finish": "true", "fail": "false", "crash": "kill -9 $LEASECTL; sleep 60"}[ending]
        run = [self.ctl.program, "run", f"settlement/{name}", "--once", "--ttl=6s", "--line=2m", *options]
        return ["sh", "-c", 'LEASECTL=$$ exec "$@"', "sh", *run, "--", "sh", "-ec", f"{pay}; {end}"]

    def _jdbc_url(self):
        if not self.is_mysql:
            return jdbc_url(self.database.conninfo)
        return self.database.jdbc_url().replace("jdbc:mysql:", "jdbc:mariadb:", self.database.server.is_mariadb)

    def classpath(self):
        folder = Path(jars(name="spring"))
        drivers = [*folder.glob("mariadb-java-client-*.jar"), *folder.glob("mysql-connector-j-*.jar")]
        libraries = ":".join([str(java_library(self.tree)), dependencies(), *map(str, drivers)])
        return f"{compile_java([PROGRAMS / 'Settle.java'], libraries)}:{libraries}"
