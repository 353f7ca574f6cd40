"""What a service has to say about an erasure before it happens."""

from dataclasses import dataclass, field


@dataclass(slots=True)
class Findings:
    """A service's objections to an erasure, by person ID, and notes on what it would leave. See ``ServiceCheck``."""

    refusals: dict[str, str] = field(default_factory=dict)
    waits: dict[str, str] = field(default_factory=dict)
    remains: list[str] = field(default_factory=list)

    def add(self, other: "Findings") -> None:
        """Add another feature's findings."""
        self.refusals |= other.refusals
        self.waits |= other.waits
        self.remains += other.remains
