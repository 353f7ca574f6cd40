"""What the limit on certifications from ESR is worked out from."""

from collections.abc import Collection, Mapping
from dataclasses import dataclass
from datetime import date
from typing import Literal, NamedTuple

from services.outbound.model.completions import CompletionHistory
from services.outbound.model.holds import HeldChange

Flow = Literal["renewal", "load"]
"""A renewal is recent training through a mapping that is in use. Anything else is part of a load."""


class UsedMapping(NamedTuple):
    """A competence, and the certification that it is written to."""

    competence_name: str
    certification: str


@dataclass(frozen=True, slots=True)
class PendingCertification:
    """An achievement that needs admission."""

    change: HeldChange
    mapping: UsedMapping
    achieved_on: date


class Tally(NamedTuple):
    """Names a count of the certifications that went ahead without approval."""

    day: date
    flow: Flow
    group: str


@dataclass(frozen=True, slots=True)
class CertificationHistory:
    """The training that ESR has sent for people who were not starters."""

    rates: CompletionHistory
    mappings: Collection[UsedMapping]
    admitted: Mapping[Tally, int]
