"""Events with which a full file ends the records that it omits."""

from datetime import date
from typing import Final

import msgspec

from shared.events.terms import Event

FEW_OMISSIONS: Final = 5
"""So few are normal, however small the trust."""


class Completeness(msgspec.Struct, frozen=True, gc=False):
    """What the full files say about one class of record: those last seen before ``file_no`` no longer exist."""

    file_no: int
    repeated_file_no: int
    """Those last seen before this file have been omitted twice running. 0 if there was no earlier full file."""


class OmissionEvent(Event, frozen=True, kw_only=True):
    """Base class for what a full file proves. ``cause`` identifies the file."""

    day: date
    """The first day on which the omitted records are known not to exist."""
    complete_for: dict[str, Completeness]
    """By class of record, as in a profile's ``complete_for``. A staff list or a second feed has ``posts``."""
    limit_percent: float
    """If it omits a larger share of a kind of record, it may be partial."""
    failed_ids: tuple[str, ...] = ()
    """The IDs of the records in lines that failed. These are not omitted."""

    def choose_file_numbers(self, omitted: int, listed: int) -> dict[str, int]:
        """Return by class the file before which a record must have been seen last to end, given the file's counts."""
        if not listed and omitted > FEW_OMISSIONS:  # the extract leaves out this kind of record
            return {}
        is_partial = not listed or omitted > max(FEW_OMISSIONS, (omitted + listed) * self.limit_percent / 100)
        return {
            name: proof.repeated_file_no if is_partial else proof.file_no for name, proof in self.complete_for.items()
        }


class FullFileApplied(OmissionEvent, frozen=True, kw_only=True):
    """Every line of a full file or a staff list has an outcome, so what it omits can end."""

    people_since: int = 0
    """People last seen before this file are in no current full file, so their other records are not omitted."""
    failed_people: tuple[str, ...] = ()
    """The person IDs in lines that failed. Nothing of theirs is omitted."""
    failed_numbers: tuple[str, ...] = ()
    """The same for a staff list, whose people have only employee numbers. These are without leading zeros."""


class CurrentStaffListed(OmissionEvent, frozen=True, kw_only=True):
    """A full file has all the training of these employees and applicants."""

    people: tuple[str, ...]
