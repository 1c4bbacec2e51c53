"""Runs the services of docker-compose.yml as processes, on servers that stand for one machine."""

import contextlib
import os
import subprocess

import psycopg2.extensions

from compose_services import SERVICES
from harness import Kafka, Place, Postgres
from postgres import program_folder
from system import temporary_folder
from waiting import eventually


def run_service(project, service, environment, *words):
    folder = project.localize(service, SERVICES[service].get("working_dir", project.folder))
    environment = os.environ | project.environment(service) | environment
    command = project.command(service, *words)
    return subprocess.run(
        command, env=environment, cwd=folder, capture_output=True, text=True, check=False, timeout=120
    )


@contextlib.contextmanager
def machine(build, folder):
    """Servers of its own, because a restore renames databases."""
    with temporary_folder(in_memory=True) as data, contextlib.ExitStack() as ending:
        server, broker = Postgres(f"{data}/postgres"), Kafka(f"{data}/kafka")
        for one in (server, broker):
            ending.callback(one.stop)
            one.start()
        place = Place(server, broker, build, folder, prefix="").prepare()
        place.token_key = "kept in deploy/secrets" * 2
        ending.callback(place.end)
        yield place


def variables_for(place):
    login = psycopg2.extensions.parse_dsn(place.database.conninfo)
    own = {f"PG{key.upper()}": login[key] for key in ("host", "port", "user", "password")}
    return own | {"PGDATABASE": place.database.name, "PATH": f"{program_folder()}:{os.environ['PATH']}"}


def restore(project, place, name):
    place.database.forget_connection()
    sessions = "SELECT 1 FROM pg_stat_activity WHERE datname = %s AND backend_type = 'client backend'"
    eventually(lambda: not place.postgres.query(sessions, [place.database.name]))
    return run_service(project, "backup", variables_for(place), "restore", name)
