"""The calls of the SQL gate, on PostgreSQL and MySQL."""

import json
from collections import defaultdict
from collections.abc import Iterable
from typing import NamedTuple

from .. import _backend
from . import sql

_REQUIRE = """SELECT array_agg(verdict = 'admit' ORDER BY ord) AS is_new, pg_current_xact_id()::text AS xid
                FROM lease_gate.require_each(%s::text[], %s::bigint, %s::uuid, %s::text)"""
_RECORDED = "SELECT resource FROM lease_gate.effect WHERE effect = {} AND claim_id = %s AND resource IN ({})"
# MySQL's keys are UTF-8 bytes. The connection may have another character set, and that of DATABASE() lacks emoji.
_UTF8 = "CONVERT(%s USING utf8mb4)"
# Where another database on a MySQL server has used the resource, the effect is under a key that includes this one.
_OWN_KEY = f"UNHEX(SHA2(CONCAT(DATABASE(), '/', {_UTF8}), 256))"


class Pass(NamedTuple):
    """A call that the gate admitted. It counts only once it has committed."""

    resource: str
    effect: str | None

    def __str__(self) -> str:
        what = "the gated write to" if self.effect is None else f"the effect {self.effect} on"
        return f"{what} {self.resource}"


def require(
    driver: sql.Connection, resources: list[str], fence: int, claim_id: str, effect: str | None
) -> tuple[list[bool], str]:
    """Whether each resource was admitted, and on PostgreSQL the id of the transaction."""
    if stand_in := _backend.current.gate:
        return stand_in.require(driver, resources, fence, claim_id, effect)
    if sql.dialect(driver) == sql.MYSQL:
        values = json.dumps(resources, ensure_ascii=False), fence, claim_id, effect
        sql.rows(driver, "SET @lease_gate_database = DATABASE()")
        verdicts = sorted(sql.rows(driver, "CALL lease_gate.require_each(%s, %s, %s, %s)", values))
        return [sql.text_of(verdict) == "admit" for _, _, verdict in verdicts], ""
    is_new, xid = sql.select(driver, _REQUIRE, resources, fence, claim_id, effect)
    return list(is_new), xid


def recorded(driver: sql.Connection, effect: str, claim_id: str, resources: list[str]) -> set[str]:
    if stand_in := _backend.current.gate:
        return stand_in.recorded(driver, effect, claim_id, resources)
    is_mysql = sql.dialect(driver) == sql.MYSQL
    text = _UTF8 if is_mysql else "%s"
    rows = sql.rows(driver, _RECORDED.format(text, ", ".join([text] * len(resources))), [effect, claim_id, *resources])
    found = {sql.text_of(resource) for (resource,) in rows}
    others = set(resources) - found if is_mysql else set()
    under_own_key = _RECORDED.format(text, _OWN_KEY)
    return found | {one for one in others if sql.rows(driver, under_own_key, [effect, claim_id, one])}


def missing(driver: sql.Connection, passes: Iterable[Pass], claim_id: str) -> set[Pass]:
    """The passes whose effect key the connection does not see, as after a rollback to a savepoint."""
    by_effect = defaultdict(set)
    for one in passes:
        if one.effect is not None:
            by_effect[one.effect].add(one.resource)
    return {
        Pass(resource, effect)
        for effect, resources in by_effect.items()
        for resource in resources - recorded(driver, effect, claim_id, list(resources))
    }
