"""Collects a run's figures and every disagreement, and prints them."""

from collections import Counter, defaultdict
from dataclasses import dataclass, field
from datetime import date


@dataclass
class Tally:
    """The people whom one outcome concerned. One bad morning puts a person among those who missed."""

    everyone: set = field(default_factory=set)
    missed: set = field(default_factory=set)
    allowed: set = field(default_factory=set)
    missed_though_allowed: set = field(default_factory=set)

    @property
    def share(self) -> float:
        return len(self.allowed - self.missed_though_allowed) / max(len(self.allowed), 1)

    def __str__(self) -> str:
        held = len(self.allowed - self.missed_though_allowed)
        in_all = f"{len(self.everyone - self.missed)} of {len(self.everyone)} in all"
        return f"{held} of {len(self.allowed)} whose data allows it ({self.share:.1%}), {in_all}"


class Findings:
    def __init__(self) -> None:
        self.counts = Counter()
        self.untidiness = Counter()
        self.issue_mornings = Counter()
        self.decisions = Counter()
        self.staged_decisions = Counter()
        self.drawn_faults = Counter()
        self.changes = Counter()
        self.catalogue_questions = Counter()
        self.histories: list[str] = []
        self.outcomes: dict[str, Tally] = defaultdict(Tally)
        self.faults: dict[str, str] = {}
        self._disagreements: dict[str, dict[str, list[date]]] = defaultdict(dict)

    @property
    def has_disagreements(self) -> bool:
        return bool(self._disagreements)

    def disagree(self, kind: str, hospital, text: str) -> None:
        days = self._disagreements[kind].setdefault(f"{hospital.vpd} {text}", [])
        days.append(hospital.today)

    def list_disagreements(self, kind: str) -> list[str]:
        cases = self._disagreements.get(kind, {})
        return [f"{text}: {len(days)} times, {days[0]} to {days[-1]}" for text, days in cases.items()]

    def format(self) -> str:
        tables = {
            "The run": self.counts,
            "People": self.untidiness,
            "Outcomes": self.outcomes,
            "Staged faults": self.faults,
            "Drawn faults": self.drawn_faults,
            "Changes of the catalogue": self.changes,
            "Questions about them": self.catalogue_questions,
            "Decisions asked for": self.decisions,
            "Decisions asked for about staged faults": self.staged_decisions,
            "Mornings with an issue, outside staged faults": self.issue_mornings,
        }
        lines = []
        for title, table in tables.items():
            lines += ["", title]
            lines += [f"  {name:<48} {value}" for name, value in sorted(table.items())]
        lines += ["", "Their steps", *(f"  {history}" for history in self.histories)]
        for kind in self._disagreements:
            lines += ["", f"Disagreement: {kind}"]
            lines += [f"  {line}" for line in self.list_disagreements(kind)]
        return "\n".join(lines)
