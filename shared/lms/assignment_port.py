"""Optional driver operations for an LMS in which recording training has assigned people, and so made it required."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Literal, Protocol, runtime_checkable

from shared.lms.writer_port import OperationResult

RemovalEffect = Literal["stays", "blocked", "ends"]
"""The person stays assigned another way, has only assignments that an exception blocks, or has no other."""


@dataclass(frozen=True, slots=True)
class OwnAssignment:
    """An individual assignment to a certification that the bridge made, with the effect of removing it."""

    idnumber: str
    certification: str
    lms_id: str
    effect: RemovalEffect
    is_inferred: bool = False
    """Whether only the LMS's logs show that the bridge made it."""
    is_in_use: bool = False
    """Whether removing it now would shut a learner out of a course that they are working on."""


@runtime_checkable
class ReadsOwnAssignments(Protocol):
    """The part of ``SupportsAssignmentRemoval`` that changes nothing."""

    @property
    def keeps_assigning(self) -> bool:
        """Whether its settings tell it to assign people."""
        ...

    async def list_own_assignments(self, prefix: str) -> list[OwnAssignment]:
        """Return those of the accounts whose idnumber starts with ``prefix``. A plugin that is too old lists none."""
        ...


@runtime_checkable
class SupportsAssignmentRemoval(ReadsOwnAssignments, Protocol):
    """A learning driver that can remove the bridge's own assignments, and keep their completions."""

    async def remove_assignments(self, assignments: Sequence[OwnAssignment]) -> list[OperationResult]:
        """Remove assignments. One that is in use, or whose removal now has another effect, is rejected."""
        ...
