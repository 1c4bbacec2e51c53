"""W3C trace context, if the application has imported OpenTelemetry."""

import contextlib
import sys
from contextlib import AbstractContextManager

UNSAMPLED = f"00-{1:032x}-{1:016x}-00"


def current() -> str | None:
    """The `traceparent` of the active span."""
    trace = sys.modules.get("opentelemetry.trace")
    if trace is None or not (span := trace.get_current_span().get_span_context()).is_valid:
        return None
    return f"00-{span.trace_id:032x}-{span.span_id:016x}-{span.trace_flags:02x}"


def for_claim() -> str | None:
    """A claim with this unsampled context gets grants that carry the trace of their request, or else this one."""
    return UNSAMPLED if "opentelemetry.trace" in sys.modules else None


def continuing(traceparent: str | None) -> AbstractContextManager[object]:
    """Makes the spans of a block children of another process's span. The coordinator has checked the text."""
    trace = sys.modules.get("opentelemetry.trace")
    if trace is None or traceparent is None:
        return contextlib.nullcontext()
    _, trace_id, span_id, flags = (int(part, 16) for part in traceparent.split("-"))
    parent = trace.NonRecordingSpan(trace.SpanContext(trace_id, span_id, True, trace.TraceFlags(flags)))
    block: AbstractContextManager[object] = trace.use_span(parent)
    return block
