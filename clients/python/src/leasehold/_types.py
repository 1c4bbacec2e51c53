"""What callers pass as a database, a watch and an output. Django and SQLAlchemy are optional, so protocols stand in."""

from collections.abc import Callable
from typing import Any, Literal, Protocol


class Engine(Protocol):
    """SQLAlchemy's Engine or AsyncEngine."""

    def raw_connection(self) -> object: ...


class QuerySet(Protocol):
    """Django's QuerySet or RawQuerySet."""

    @property
    def query(self) -> object: ...


class Statement(Protocol):
    """SQLAlchemy's select() or text()."""

    def compile(self) -> object: ...


class ModelAttribute(Protocol):
    """A field of a Django model, as the model's class gives it."""

    @property
    def field(self) -> object: ...


class ModelField(Protocol):
    """The same, as a type checker sees it if it does not know that Django replaces the field."""

    def get_attname(self) -> str: ...


class TableColumn(Protocol):
    """SQLAlchemy's Column, or a mapped attribute."""

    def label(self, name: Any) -> object: ...


type DatabaseSource = str | Engine | Callable[[], object] | Literal[False] | None
"""A Django alias, a SQLAlchemy engine, or a function that opens a connection. None is the default, and False none."""

type Query = str | QuerySet | Statement
type OutputColumn = str | ModelAttribute | ModelField | TableColumn
