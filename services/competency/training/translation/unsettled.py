"""An entry of the LMS's catalogue about which the trust has yet to decide. No I/O."""

from typing import Final

import msgspec

from shared.events.fates import FateRule

COMPETENCE_PREFIX: Final = "competence:"
"""Begins the key of an unmapped competence in ESR, which is asked about like an entry."""

PART_RULES: Final = {"part": FateRule.PART, "superseded": FateRule.IN_ESR}
"""The fate of each kind of pass in a course that is only a part of an entry. Nobody is asked about those."""

UNASSIGNED: Final = "unassigned"
"""The kind of a pass in all of a certification's courses by someone whom the LMS has not certified."""


class UnsettledEntry(msgspec.Struct, frozen=True, omit_defaults=True, gc=False):
    """Something that seems to teach one of ESR's subjects and is not mapped, or that is mapped and has been deleted."""

    key: str
    """A certification's ID number, or the result of ``make_entry_key``."""
    name: str
    competence_ids: tuple[str, ...] = ()
    """What it seems to teach. Empty for a mapped certification that has been deleted."""
    predecessors: tuple[str, ...] = ()
    """The mapped certifications whose place it seems to take."""
    retired: tuple[str, ...] = ()
    """The mapped certifications of its subjects that are hidden, deleted or without learners."""
    change: str = ""
    """The same for all entries of one change. Empty for those that were there before the first check."""
    unmappable_kind: str = ""
    """What it is, if no mapping can name it."""
    needs_certification: bool = False
    """As in ``UnmappableEntry``."""
    former_whole: str = ""
    """The mapped certification whose only course it was."""
    is_doubtful: bool = False
    """Whether only a part of its name points to ESR."""
    has_taken_over: bool = False
    """Whether it was seen to take their learners. It then stays unsettled, whatever it is called."""
    is_lookalike: bool = False
    """Whether it was seen with their learners and content or terms, while they kept those learners. It stays so too."""
    is_one_way: bool = False
    """Whether an earlier answer has mapped it, but only from the LMS to ESR."""
    has_passed_on_idnumber: bool = False
    """Whether it is an old course whose ID number a copy has taken."""
    mapped_as: str = ""
    """The mapped certification that it was, until no mapping could name it."""
    is_hidden: bool = False
    is_deleted: bool = False
    is_asked: bool = False
    """Whether it is a task before anyone is affected."""
    since: str = ""
    """The ISO day on which it was found."""


def make_entry_key(kind: str, lms_id: int) -> str:
    """Return the key of something that no mapping can name."""
    return f"{kind}:{lms_id}"


def is_entry_key(key: str) -> bool:
    """Whether a key is the result of ``make_entry_key``."""
    kind, _, lms_id = key.partition(":")
    return kind in ("certification", "programme", "course", UNASSIGNED, *PART_RULES) and lms_id.isdecimal()
