"""PostgreSQL 16 or later as on a managed host: the administrator has CREATEDB and CREATEROLE but is no superuser."""

import contextlib
import secrets

from postgres import GivenPostgres, Postgres, fetched_programs, installed_programs
from system import temporary_folder


class ManagedPostgres(GivenPostgres):
    """The customer's access to a server. `provider` is the superuser's."""

    def __init__(self, provider):
        password = secrets.token_hex(16)
        provider.query("CREATE ROLE administrator LOGIN CREATEDB CREATEROLE PASSWORD %s", (password,))
        provider.query("GRANT pg_signal_backend, pg_monitor TO administrator")
        super().__init__(provider.conninfo(user="administrator", password=password))
        self.provider = provider
        self.programs = provider.programs


@contextlib.contextmanager
def managed_postgres(**options):
    """Starts a server without any Leasehold role. `options` are those of Postgres.

    A Place on it migrates as the administrator, and gives its coordinators a login in lease_coordinator only.
    """
    with temporary_folder(in_memory=True) as folder:
        provider = Postgres(f"{folder}/postgres", **options)
        provider.programs = installed_programs(at_least=16) or fetched_programs("17")
        try:
            yield ManagedPostgres(provider.start())
        finally:
            provider.stop()
