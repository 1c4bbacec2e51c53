"""Deletes the files of a Django application's models, and installs Leasehold's SQL in its migrations."""

from ._deleting import deleter
from ._operations import InstallGuard, InstallOutbox
from ._signals import file_deleted
from ._tracking import enqueue, register

__all__ = ["InstallGuard", "InstallOutbox", "deleter", "enqueue", "file_deleted", "register"]
