"""Tests of an application's own code, without Kafka or a coordinator. Start with `Kit`."""

from ._coordinator import Record
from ._kit import Kit

__all__ = ["Kit", "Record"]
