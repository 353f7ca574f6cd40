"""The base of every drill incident: a trust's nightly files, a briefing, checks and a model solution."""

import random
from abc import ABC, abstractmethod
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, ClassVar, Final, Protocol

from esrbridge.drill.stage import NOW, DrillTrust, Record, TrustState, assignment, full_file_records, ids, person

Files = Sequence[tuple[str, bytes]]

DEFAULT_REASON_SUFFIX: Final = "from the command line"
"""The suffix of the default reason, used when the operator gave none."""


class Shell(Protocol):
    """The commands available to the model solution."""

    folder: Path

    def esrbridge(self, *arguments: str) -> Any:  # noqa: ANN401 - command output
        """Run a command and return its output, parsed if it is JSON.

        The argument ``FOLDER`` is replaced with the drill's folder.
        """

    def copy_mail(self, vpd: str) -> None:
        """Copy the files mailed to the operator into the trust's ``from-esr`` folder."""

    def renew_secret(self, vpd: str) -> None:
        """Replace the trust's token with the one sent to the operator."""


@dataclass(slots=True)
class Verdict:
    """The conditions for an incident to count as resolved, and whether each is met."""

    points: list[tuple[bool, str]] = field(default_factory=list)

    def require(self, condition: object, description: str) -> None:
        """Add a condition."""
        self.points.append((bool(condition), description))

    def require_reasons(self, entries: Sequence[Mapping[str, Any]]) -> None:
        """Require at least one action, each with a reason that the operator gave."""
        reasons = [str(entry["why"]).strip() for entry in entries]
        self.require(
            reasons and all(why and not why.endswith(DEFAULT_REASON_SUFFIX) for why in reasons),
            "the actions were recorded with a reason",
        )

    @property
    def cleared(self) -> bool:
        """Whether every check passed."""
        return all(is_met for is_met, _ in self.points)


class Incident(ABC):
    """Base class for a simulated incident in a single trust."""

    kind: ClassVar[str]

    def __init__(self, drill_trust: DrillTrust, seed: int) -> None:
        self.place = drill_trust
        self.rng = random.Random(f"{seed}-{self.kind}")  # noqa: S311 - a game
        self.people = ids()

    @property
    def vpd(self) -> str:
        """The VPD of the affected trust."""
        return self.place.vpd

    def section(self) -> dict[str, Any]:
        """Return the trust's section of ``bridge.yaml``."""
        return self.place.section()

    def prepare(self) -> None:
        """Create whatever must exist before the first night."""
        self.place.prepare()

    def before_night(self, number: int) -> None:
        """Apply any events other than files before a night's files arrive."""
        del number

    def night(self, number: int) -> Files:
        """Return the ESR files for the given night: a full file on night 0, then small change files."""
        if number == 0:
            return [self.feed(0, full_file_records(self.people), full=True)]
        return [self.feed(number, self.routine_records(number))]

    def afternoon(self, number: int) -> None:
        """Apply what happens in the LMS on the given day."""
        del number

    def mail(self) -> Files:
        """Return the files mailed to the operator."""
        return ()

    @abstractmethod
    def task(self) -> str:
        """Return the operator's briefing, which describes the symptoms but not the solution."""

    @abstractmethod
    def check(self, seen: TrustState) -> Verdict:
        """Check that the incident was resolved correctly."""

    @abstractmethod
    def solve(self, shell: Shell) -> None:
        """Resolve the incident using the commands in ``docs/runbook.md``."""

    def feed(self, night: int, records: Sequence[Record], *, full: bool = False) -> tuple[str, bytes]:
        """Return the name and content of the given night's feed file."""
        return self.place.feed_name(night, full=full), self.place.feed(night, records, full=full)

    def routine_records(self, night: int) -> list[Record]:
        """Return the records of an uneventful night: one changed first name."""
        person_id = self.people[night]
        return [
            person(person_id, first_name=f"Quiet{night}", last_update=f"2026-03-0{3 + night}"),
            assignment(person_id),
        ]

    @property
    def trust(self) -> tuple[str, str]:
        """The CLI arguments that select this trust."""
        return "--trust", self.vpd

    @property
    def now(self) -> tuple[str, str]:
        """The ``--now`` option with the drill's time."""
        return "--now", NOW
