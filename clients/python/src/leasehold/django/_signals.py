"""The signals that an application can receive."""

from django.dispatch import Signal

file_deleted = Signal()
"""The worker sends it after each deletion, at least once, with `storage` and `name`."""
