"""The rules of the approval page, which clients/approval/page.toml explains."""

from collections.abc import Container, Iterable
from typing import NamedTuple


class Rule(NamedTuple):
    name: str
    when: str
    text: str


class TableRule(NamedTuple):
    name: str
    when: str
    query: str
    title: str
    columns: str


def holds(condition: str, facts: Container[str]) -> bool:
    return all((word.removeprefix("!") in facts) != word.startswith("!") for word in condition.split())


def select(rules: Iterable[Rule], facts: Container[str]) -> list[Rule]:
    return [rule for rule in rules if holds(rule.when, facts)]
