"""Notices that a period is settled by a lower version than the period before, as by a host that missed a deployment."""

from typing import Any

from ... import _messages as messages
from ..spec import JobSpec
from ..store import job_table
from .basis_digests import version_in


def describe(driver: Any, job: JobSpec) -> str | None:
    """Only the period that has finished last counts, so a rollback is reported once."""
    if job.is_release or not (job.calendar or job.seal_columns):
        return None
    finished = job_table.read_finished_periods(driver, job.label)
    if not finished:
        return None
    last = max(finished, key=lambda period: finished[period].fence)
    version = version_in(finished[last].basis)
    return messages.OLDER_VERSION(job.version, version, last) if version > job.version else None
