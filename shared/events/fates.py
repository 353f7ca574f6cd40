"""What ``competency`` knows of the fate of a person's training, beyond what it has published for ESR and the LMS."""

from enum import StrEnum
from typing import Final

import msgspec


class FateRule(StrEnum):
    """Why training is not copied to the other side."""

    IN_ESR = "in-esr"
    FOLLOWS_LMS = "follows-lms"
    MISS = "miss"
    UNKNOWN = "unknown"
    PARKED = "parked"
    """These five are no rules: the record's fate is known otherwise, or not at all."""

    LOCAL = "local"
    PART = "part"
    DECLARED = "declared"
    ONE_WAY = "one-way"
    MAPPING_DATES = "mapping-dates"
    RECALLED = "recalled"
    OTHER_RECORD = "other-record"
    KEPT_BACK = "kept-back"
    DECLINED = "declined"
    EXPIRED = "expired"
    LEFT = "left"
    NEWER = "newer"
    NOT_ACCEPTED = "not-accepted"
    NOT_ASSIGNED = "not-assigned"
    NOT_TAUGHT = "not-taught"
    TOO_OLD = "too-old"
    FROM_LMS = "from-lms"
    REMOVED = "removed"


class UnsentPass(msgspec.Struct, frozen=True, order=True, gc=False):
    """A pass in the LMS that is not published for ESR."""

    certification: str
    day: str
    rule: str


class UncopiedAchievement(msgspec.Struct, frozen=True, order=True, gc=False):
    """An achievement in ESR that is not simply published for the LMS. ``until`` is empty if it never expires."""

    element_id: str
    day: str
    until: str
    rule: str
    certification: str = ""


class TrainingGap(msgspec.Struct, frozen=True, order=True, omit_defaults=True, gc=False):
    """Training that the other side lacks, and that the mappings do not carry there."""

    is_for_esr: bool
    """True: ESR lacks a pass. False: the person would repeat training in the LMS."""
    certification: str
    day: str
    """That of the training or, if other training still certifies the person, the day after that ends."""
    until: str = ""
    """The training's last valid day, if it expires."""
    entry: str = ""
    """The unsettled entry of the catalogue that causes it. Empty if the training has yet to come back from ESR."""
    is_doubtful: bool = False
    """Whether it is only not verified, and no miss."""


class FormerKey(msgspec.Struct, frozen=True, order=True, gc=False):
    """A key that a course had before its present one. A day under both is one pass."""

    present: str
    former: str


class TrainingCoverage(msgspec.Struct, frozen=True, omit_defaults=True, gc=False):
    """The exceptions among a person's training. An unmapped pass that it does not list is local training."""

    gaps: tuple[TrainingGap, ...] = ()
    passes: tuple[UnsentPass, ...] = ()
    achievements: tuple[UncopiedAchievement, ...] = ()
    deleted: tuple[str, ...] = ()
    """The certifications in which the person had training, and which the LMS no longer has."""
    unnumbered: tuple[str, ...] = ()
    """Those of them that have only lost their ID number, and whose passes are not listed under another key."""
    parallel: tuple[str, ...] = ()
    """The certifications that their training counts for, but in whose place they are assigned another."""
    former_keys: tuple[FormerKey, ...] = ()
    """Those of the courses in which they have passes."""


FULL_COVERAGE: Final = TrainingCoverage()
