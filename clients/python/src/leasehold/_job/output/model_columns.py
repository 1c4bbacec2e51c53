"""Gives the names in SQL of a Django model's field or a SQLAlchemy column."""

from typing import Any


def name_of(attribute: Any) -> str | None:
    """Returns the quoted table and column, or None if the attribute is neither a field nor a column."""
    if hasattr(getattr(attribute, "field", None), "model"):
        return _name_of_field(attribute.field)
    if hasattr(getattr(attribute, "expression", None), "table"):
        return _name_of_column(attribute.expression)
    return None


def targets_of(attribute: Any) -> list[str]:
    """Returns the columns to which a field or a column refers as a foreign key."""
    if hasattr(getattr(attribute, "field", None), "model"):
        return [_name_of_field(attribute.field.target_field)] if attribute.field.is_relation else []
    return [_name_of_column(key.column) for key in getattr(attribute.expression, "foreign_keys", ())]


def table_and_key_of(attribute: Any) -> tuple[str, list[str]]:
    """Returns the quoted table of a field or a column, and the columns of that table's primary key."""
    if hasattr(getattr(attribute, "field", None), "model"):
        options = attribute.field.model._meta
        return _quoted(options.db_table.strip('"')), [_quoted(options.pk.column)] if options.pk.column else []
    table = attribute.expression.table
    return _quoted(table.schema, table.name), [_quoted(column.name) for column in table.primary_key]


def sql_of(column: Any) -> str:
    """Returns the SQL of a field or a column. A text is SQL already."""
    text = column if isinstance(column, str) else name_of(column)
    if text is None:
        raise TypeError(f"invalid column {column!r}: give it as Payout.amount, or as SQL such as 'SUM(amount)'")
    return text


def _name_of_field(field: Any) -> str:
    return _quoted(field.model._meta.db_table.strip('"'), field.column)


def _name_of_column(column: Any) -> str:
    return _quoted(column.table.schema, column.table.name, column.name)


def _quoted(*names: str | None) -> str:
    return ".".join(f'"{name}"' for name in names if name)
