"""What a part's row says about its chunks: the output's counts, and the tables that they have used."""

import json
from collections.abc import Iterable
from dataclasses import dataclass, field

from ..._wire import fields, parse_object
from ..output.output import Counts
from ..output.table_usage import TableUsage


@dataclass(frozen=True, kw_only=True)
class PartNote:
    has_written: bool = False
    """Whether the part's chunks have changed any row."""
    row_counts: Counts = field(default_factory=dict)
    """The size of the period's whole output when the part last counted it."""
    usage: TableUsage = field(default_factory=TableUsage)
    has_uncompared_commits: bool = False
    """Whether a chunk has committed without reading the watched queries again."""

    @classmethod
    def parse(cls, text: str | None, commits: int) -> PartNote:
        """If a part has committed without a note, it counts as having written."""
        stored = parse_object(text)
        return cls(
            has_written=stored.get("wrote", commits > 0),
            row_counts=stored.get("rows", {}),
            usage=TableUsage(frozenset(stored.get("reads", ())), frozenset(stored.get("writes", ()))),
            has_uncompared_commits="uncompared" in stored,
        )

    def to_text(self) -> str:
        members = fields(
            wrote=self.has_written,
            rows=self.row_counts,
            uncompared=self.has_uncompared_commits or None,
            reads=sorted(self.usage.reads) or None,
            writes=sorted(self.usage.writes) or None,
        )
        return json.dumps(members, ensure_ascii=False)

    @classmethod
    def merged(cls, notes: Iterable[PartNote]) -> PartNote:
        """Returns what several notes say together. Each has counted the whole output, so the highest count wins."""
        total = cls()
        for note in notes:
            highest = {entry: max(count, total.row_counts.get(entry, 0)) for entry, count in note.row_counts.items()}
            total = cls(
                has_written=total.has_written or note.has_written,
                row_counts=total.row_counts | highest,
                usage=total.usage.merge(note.usage),
                has_uncompared_commits=total.has_uncompared_commits or note.has_uncompared_commits,
            )
        return total
