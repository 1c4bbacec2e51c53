"""A PgBouncer in front of one database."""

import contextlib
import pathlib

import psycopg2
import psycopg2.extensions

from postgres import ACCOUNT, Database, GivenPostgres
from processes import Child, find_program, free_port
from system import temporary_folder
from waiting import eventually


@contextlib.contextmanager
def pgbouncer(database, **settings):
    """Yields the database as seen through the pooler. `settings` are lines of pgbouncer.ini."""
    login = psycopg2.extensions.parse_dsn(database.conninfo)
    port = free_port()
    server = GivenPostgres(psycopg2.extensions.make_dsn(database.conninfo, host="127.0.0.1", port=port))
    with temporary_folder(in_memory=True) as folder:
        users, config = pathlib.Path(folder, "users"), pathlib.Path(folder, "pgbouncer.ini")
        settings.update(listen_addr="127.0.0.1", listen_port=port, unix_socket_dir="", auth_file=users)
        settings.update(ignore_startup_parameters="extra_float_digits")  # sent by the JDBC driver
        users.write_text(f'"{login["user"]}" "{login.get("password", "")}"\n')
        config.write_text(
            f"[databases]\n* = host={login['host']} port={login.get('port', 5432)}\n[pgbouncer]\n"
            + "".join(f"{key} = {value}\n" for key, value in settings.items())
        )
        child = Child("pgbouncer", [find_program("pgbouncer", "/usr/sbin"), str(config)], f"{folder}/log", user=ACCOUNT)

        def answers():
            child.must_run()
            with contextlib.suppress(psycopg2.OperationalError):
                return server.query("SELECT 1")

        try:
            child.start()
            eventually(answers, 30, "PgBouncer answers")
            yield Database(server, database.name)
        finally:
            child.kill()
