"""The columns of a watched query. A migration may add some, which the job cannot have read before."""

from typing import Any

from .._db import sql
from .._db.statements import as_subquery

# The names come as rows, because a prepared statement fails once its own columns have changed. The query does not run.
_POSTGRESQL = """SELECT json_object_keys(row_to_json(lease_nulls.*))
  FROM (SELECT lease_watched.* FROM (SELECT) lease_row LEFT JOIN (
{query}
) lease_watched ON false) lease_nulls"""


def read(driver: Any, query: str, parameters: Any) -> list[str]:
    """Returns their names in order, on PostgreSQL."""
    found = sql.rows(driver, _POSTGRESQL.replace("{query}", as_subquery(query)), parameters)
    return [sql.text_of(name) for (name,) in found]


def narrow(query: str, present: list[str], wanted: list[str]) -> str | None:
    """Returns a query for the wanted columns alone, or None if one of them is gone. Names may repeat, as in a join."""
    aliases = [f"c{place}" for place in range(len(present))]
    unclaimed: list[str | None] = list(present)
    chosen = []
    for name in wanted:
        if name not in unclaimed:
            return None
        place = unclaimed.index(name)
        unclaimed[place] = None
        chosen.append(aliases[place])
    whole = f"WITH lease_whole ({', '.join(aliases)}) AS (\n{as_subquery(query)}\n)"
    return f"{whole} SELECT {', '.join(chosen)} FROM lease_whole"
