"""What has happened to a period's input since its finish. A plan stores it as `late`."""

from dataclasses import dataclass, field, replace

from ... import _messages as messages
from ..._reason import Reason
from ..._wire import reason_of


@dataclass(frozen=True, kw_only=True)
class LateNote:
    """The fields have the names of the JSON's members."""

    changes: dict[str, str] = field(default_factory=dict)
    """The report of the latest change, by the code of its finding."""
    answers: dict[str, str] = field(default_factory=dict)
    """The operator who has dismissed that change. The name is empty if an earlier client has left that unknown."""
    corrected: bool = False
    """Whether a correction may make up for any change, also for one that a later change has replaced."""
    holds: bool = False
    """Whether an unanswered change holds the period's release."""
    former: dict[str, str] = field(default_factory=dict)
    """The digests of the queries that the latest deployment has replaced. Another host may still run those."""

    @property
    def unanswered(self) -> list[Reason]:
        return [Reason.parse(text) for code, text in self.changes.items() if code not in self.answers]

    def with_change(self, change: Reason) -> LateNote:
        code = change.code or ""
        answers = {other: actor for other, actor in self.answers.items() if other != code}
        return replace(self, changes=self.changes | {code: reason_of(change)}, answers=answers)

    def with_answer(self, change: Reason, actor: str) -> LateNote:
        return replace(self, answers=self.answers | {change.code or "": actor}, corrected=True)

    def before_release(self) -> LateNote:
        """A change that would hold the release needs a known answer, so an operator is asked again."""
        if not self.holds:
            return self
        return replace(self, answers={code: actor for code, actor in self.answers.items() if actor})

    def to_warnings(self) -> list[str]:
        warnings = []
        for code, text in self.changes.items():
            change, actor = Reason.parse(text), self.answers.get(code)
            warning = messages.CHANGE_ANSWERED(change.text, actor) if actor else messages.CHANGE_UNANSWERED(change.text)
            warnings.append(str(Reason(warning, change.code)))
        return warnings
