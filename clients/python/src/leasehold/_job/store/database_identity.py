"""Tells a job's database from a copy of it. A restored dump keeps the identity, which commands call `place`."""

from ... import _messages as messages
from ..._db import sql
from ..._link.kafka import log
from ..transactions import Transactions

# Every client must give the same text. The address tells a clone of the whole server from its original.
_QUERIES: dict[str | None, str] = {
    sql.POSTGRESQL: "SELECT concat(current_database(), '.', current_schema(), ' at ', host(inet_server_addr()), ':', "
    "current_setting('port'), ' #', left(md5(system_identifier::text), 8)) FROM pg_control_system()",
    sql.MYSQL: "SELECT CONCAT(DATABASE(), ' at ', @@hostname, ':', @@port, ' #', "
    "LEFT(SHA2(CONCAT(@@server_id, @@datadir), 256), 8))",
}


def find(transactions: Transactions) -> str | None:
    """Returns the database's identity, or None if the server cannot tell."""
    try:
        with transactions.on_driver() as driver:
            query = _QUERIES.get(sql.dialect(driver))
            return str(sql.text_of(sql.rows(driver, query)[0][0])) if query else None
    except Exception as error:
        log.warning(messages.PLACE_UNKNOWN(error))
        return None
