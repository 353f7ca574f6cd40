"""The gate that every change to an LMS or to ESR passes. Nothing else makes the type that the writers require."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections import defaultdict
from collections.abc import Iterable, Sequence
from typing import TYPE_CHECKING, Generic, TypeVar

from services.outbound.model.changes import ChangeT
from services.outbound.model.completions import EsrChange
from services.outbound.model.holds import HeldChange, HoldKind
from services.outbound.rules.holds.dependencies import find_esr_hold

if TYPE_CHECKING:
    from services.outbound.holds.trust_holds import TrustHolds

ChangeT_co = TypeVar("ChangeT_co", covariant=True)


class Admitted(ABC, Generic[ChangeT_co]):
    """The outcome of an admission. It is abstract, so that the type checker refuses one made elsewhere."""

    @property
    @abstractmethod
    def changes(self) -> Sequence[ChangeT_co]:
        """The changes that may be made, in the order given."""

    @property
    @abstractmethod
    def waiting(self) -> Sequence[ChangeT_co]:
        """The changes that may not."""


class _Admission(Admitted[ChangeT_co]):
    def __init__(self) -> None:
        self._changes: list[ChangeT_co] = []
        self._waiting: list[ChangeT_co] = []

    @property
    def changes(self) -> list[ChangeT_co]:
        return self._changes

    @property
    def waiting(self) -> list[ChangeT_co]:
        return self._waiting


async def admit(holds: TrustHolds, changes: Sequence[ChangeT]) -> Admitted[ChangeT]:
    """Admit the changes to an LMS for which the holds have released everything that they depend on."""
    by_kind: defaultdict[HoldKind, list[HeldChange]] = defaultdict(list)
    for change in changes:
        for dependency in change.depends_on:
            by_kind[dependency.kind].append(dependency.change)
    waiting = {kind: await holds.find_waiting(kind, needed) for kind, needed in by_kind.items()}
    admission: _Admission[ChangeT] = _Admission()
    for change in changes:
        if any(dependency.change.key in waiting[dependency.kind] for dependency in change.depends_on):
            admission.waiting.append(change)
        else:
            admission.changes.append(change)
    return admission


def admit_to_esr(changes: Iterable[EsrChange]) -> Admitted[EsrChange]:
    """Admit the changes to ESR that need no hold, or that theirs has released.

    A file is one transaction with its completions locked, so the limits are applied before it begins.
    """
    admission: _Admission[EsrChange] = _Admission()
    for change in changes:
        if find_esr_hold(change):
            admission.waiting.append(change)
        else:
            admission.changes.append(change)
    return admission
