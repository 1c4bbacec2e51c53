"""The safeguards that a job lacks. Its plan stores their codes, and `leasectl doctor` reports them."""

from ... import _messages as messages
from ..._attempt.checks import Basis
from ..._link.kafka import log
from ..output import table_usage
from ..spec import JobSpec
from ..store.part_note import PartNote


def find_codes(job: JobSpec, basis: Basis, note: PartNote, watches_current_rows: bool) -> list[str]:
    """Logs the findings, and returns their codes. `note` is that of all parts together."""
    findings = []
    if not (job.output or job.discard or job.after):
        findings.append(messages.NO_OUTPUT)
    if job.seal_columns and not job.checks:
        findings.append(messages.NO_CHECK)
    only_watches = basis.has_watches and not basis.guarded_types()
    if note.has_uncompared_commits and (only_watches or watches_current_rows):
        findings.append(messages.UNCOMPARED_COMMITS)
    if job.name in table_usage.jobs_without_usage and not job.is_release:
        findings.append(messages.TABLES_UNSEEN)
    for finding in findings:
        if finding is not messages.TABLES_UNSEEN:  # That one was logged when it was found.
            log.info(finding(job.label))
    return [finding.code for finding in findings if finding.code]
