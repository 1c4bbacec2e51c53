"""Which database a job is in. A dump that is restored over it has the same place, and a copy has another."""

from .._db import sql
from .._link.kafka import log
from .transactions import Transactions

# Every client must give the same text. The address tells a clone of the whole server from its original.
_QUERIES: dict[str | None, str] = {
    sql.POSTGRESQL: "SELECT concat(current_database(), '.', current_schema(), ' at ', host(inet_server_addr()), ':', "
    "current_setting('port'), ' #', left(md5(system_identifier::text), 8)) FROM pg_control_system()",
    sql.MYSQL: "SELECT CONCAT(DATABASE(), ' at ', @@hostname, ':', @@port, ' #', "
    "LEFT(SHA2(CONCAT(@@server_id, @@datadir), 256), 8))",
}


def find(transactions: Transactions) -> str | None:
    """None if the server cannot tell."""
    try:
        with transactions.begin() as (_, driver, _):
            query = _QUERIES.get(sql.dialect(driver))
            return str(sql.text_of(sql.rows(driver, query)[0][0])) if query else None
    except Exception as error:
        log.warning("a job cannot tell its database from a copy of it: %s", error)
        return None


def explain(own: str, other: str) -> str:
    """The view lease.periods knows a copy's report by its first words."""
    return (
        f"it has finished in the database {other}, but the job also runs in {own}, which does not show that. If one "
        "is a copy, stop its job or give it its own Leasehold. Only if the second is the real one, as after a restore, "
        "use leasectl start-over with it"
    )
