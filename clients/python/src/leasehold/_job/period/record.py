"""A period's record as its attempt knows it, without asking the database."""

from ..._wire import reason_of
from ..chunks import Part
from ..store.job_row import JobRow, PartState
from ..store.part_note import PartNote

PROGRESS_CHARACTERS = 200


class PeriodRecord:
    def __init__(self) -> None:
        self.part_rows: dict[str, JobRow] = {}
        """The committed row of each part. While parts run on threads, each thread replaces only its own row."""
        self.must_start_over = False
        """Whether the period's row says that its output must be discarded."""

    def row_of(self, part: Part) -> JobRow:
        return self.part_rows.get(part._key, JobRow())

    @property
    def note(self) -> PartNote:
        """What the notes of all parts say together."""
        return PartNote.merged(row.note for row in self.part_rows.values())

    def describe_progress(self) -> str:
        """Returns a text for operators, such as "3 chunks, at 1500" or "fees: 0 chunks; pay: done"."""
        rows = {key: row for key, row in self.part_rows.copy().items() if row.state is not PartState.COMMITTED_ITSELF}
        descriptions = []
        for key, row in sorted(rows.items()):
            prefix = f"{key}: " if len(rows) > 1 else ""
            descriptions.append(prefix + _describe_part(row))
        return reason_of("; ".join(descriptions) or "0 chunks")[:PROGRESS_CHARACTERS]


def _describe_part(row: JobRow) -> str:
    if row.has_ended:
        return "done"
    if not row.commits:
        return "0 chunks"
    chunks = "1 chunk" if row.commits == 1 else f"{row.commits} chunks"
    return f"{chunks}, at {row.position}"
