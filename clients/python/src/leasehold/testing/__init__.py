"""Tests of an application's own code, without Kafka or a coordinator. Start with `Kit`."""

from ._coordinator import Record
from ._kit import Kit
from ._rehearsal import Rehearsal

__all__ = ["Kit", "Record", "Rehearsal"]
