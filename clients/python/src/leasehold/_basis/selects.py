"""A SQLAlchemy statement as text for a driver's own cursor."""

from collections.abc import Mapping
from datetime import datetime
from typing import Any


def as_literal(query: Any, engine: Any) -> str:
    statement = str(_compile(query, engine, compile_kwargs={"literal_binds": True}))
    return statement.replace("%%", "%") if engine.dialect.paramstyle.endswith("format") else statement


def bind_times(query: Any, engine: Any) -> tuple[str, Any] | None:
    """The text and the parameters that the engine itself would send, if a value is a time. Otherwise None.

    A server reads a time's literal and its parameter in different zones, unless the column has a zone.
    """
    compiled = _compile(query, engine)
    is_supported = hasattr(compiled, "construct_expanded_state")  # since SQLAlchemy 2
    if hasattr(engine, "sync_engine") or not (is_supported and has_time(compiled.params)):
        return None
    state = compiled.construct_expanded_state(escape_names=False)
    processors = {**compiled._bind_processors, **state.processors}
    values = {name: processors[name](one) if name in processors else one for name, one in state.parameters.items()}
    if compiled.positional:
        return state.statement, [values[name] for name in state.positiontup]
    return state.statement, {compiled.escaped_bind_names.get(name, name): one for name, one in values.items()}


def has_time(parameters: Any) -> bool:
    values = parameters.values() if isinstance(parameters, Mapping) else parameters or ()
    return any(isinstance(one, datetime) for one in values)


def _compile(query: Any, engine: Any, **more: Any) -> Any:
    schemas = (engine.get_execution_options() | query.get_execution_options()).get("schema_translate_map")
    options = {"schema_translate_map": schemas, "render_schema_translate": True} if schemas else {}
    return query.compile(dialect=engine.dialect, **options, **more)
