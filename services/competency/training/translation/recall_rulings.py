"""The rulings of recalls on one person's training, and what each covers. No I/O."""

from collections.abc import Iterator
from typing import Final, Literal

import msgspec

RECALLED: Final = "recalled"
"""The ``why`` of a decision on recalled training."""


class RecalledCopy(msgspec.Struct, frozen=True, order=True, gc=False):
    """A copy in the LMS, with the key of the decision that wrote it. ``certification`` is empty for evidence."""

    key: str
    certification: str
    day: str


class RecalledRecord(msgspec.Struct, frozen=True, kw_only=True, gc=False):
    """A decision as a recall selected it."""

    source: Literal["esr", "lms"]
    key: str
    day: str
    certification: str
    competence_id: str
    competence_name: str
    is_mapping: bool = False
    """Whether the training is genuine, and only joining this competence to this certification was wrong."""
    is_prior_learning: bool = False
    """If so, it may rightly stay in the LMS, where it exempts the person."""
    copies: tuple[RecalledCopy, ...] = ()

    def includes(self, other: "RecalledRecord") -> bool:
        """Whether recalling another record as well would take nothing more away."""
        is_same = (self.source, self.key, self.day) == (other.source, other.key, other.day)
        is_same_mapping = other.is_mapping and self.certification == other.certification
        return is_same and (is_same_mapping or not self.is_mapping)

    def is_of_element(self, element_id: str, competence_id: str) -> bool:
        """Whether it is this achievement in ESR."""
        return (self.source, self.key.partition("|")[0], self.competence_id) == ("esr", element_id, competence_id)


class RecallRuling(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """A record whose recall was approved. ``is_due``: the person has not been derived since that, or its undo."""

    record: RecalledRecord
    is_undone: bool = False
    is_due: bool = False


class RecallRulings(msgspec.Struct, frozen=True, gc=False):
    """A person's rulings. False training that its origin moves to another day is news, and is no longer covered."""

    rulings: tuple[RecallRuling, ...] = ()

    def covers_completion(self, certification: str, day: str, competence_id: str = "", identity: str = "") -> bool:
        """Whether a completion is false, or wrongly stands for this competence.

        It is known by its day, because another read of the LMS may give it another time. A wrong mapping
        stays wrong on any day, so it is also known by the ``identity`` with which its decision keys begin.
        """
        for record in self._list_recalled("lms"):
            has_same_identity = f"{record.key}|".startswith(f"{identity}|")
            has_same_day = record.day == day and (has_same_identity or record.certification == certification != "")
            if record.is_mapping:
                if record.competence_id == competence_id and (has_same_day or has_same_identity):
                    return True
            elif has_same_day:
                return True
        return False

    def covers_achievement(self, element_id: str, competence_id: str, day: str, certification: str = "") -> bool:
        """Whether an achievement is false, or wrongly stands for this certification."""
        for record in self._list_recalled("esr"):
            if not record.is_of_element(element_id, competence_id):
                continue
            if record.is_mapping:  # a record that ESR renews in place has copies of earlier days too
                if record.certification == certification and day <= record.day:
                    return True
            elif record.day == day:
                return True
        return False

    def covers_echo(self, competence_id: str, day: str) -> bool:
        """Whether a recalled completion was sent to ESR with this competence and day."""
        return any((record.competence_id, record.day) == (competence_id, day) for record in self._list_recalled("lms"))

    def list_restored_certifications(self, element_id: str, competence_id: str, day: str) -> set[str]:
        """Return the certifications from which a recall took an achievement before it was undone."""
        certifications: set[str] = set()
        for ruling in self.rulings:
            if ruling.is_undone and ruling.record.is_of_element(element_id, competence_id):
                certifications.update(copy.certification for copy in ruling.record.copies if copy.day == day)
        return certifications - {""}

    def list_restored_competences(self, certification: str, day: str) -> list[str]:
        """Return the competences that a recall took from a completion before it was undone."""
        undone = [ruling.record for ruling in self.rulings if ruling.is_undone and ruling.record.source == "lms"]
        return [record.competence_id for record in undone if (record.certification, record.day) == (certification, day)]

    def list_due(self) -> list[RecallRuling]:
        """Return the rulings that the next derivation is the first to see."""
        return [ruling for ruling in self.rulings if ruling.is_due]

    def _list_recalled(self, source: str) -> Iterator[RecalledRecord]:
        return (ruling.record for ruling in self.rulings if ruling.record.source == source and not ruling.is_undone)


NO_RULINGS: Final = RecallRulings()
