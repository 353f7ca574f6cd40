"""Requirement targets (a CSTF subject and optional level, or a competence) and what meets them. No I/O."""

import re
from dataclasses import dataclass
from typing import Final

from shared.formats.cstf import SUBJECTS, CoreSkill

_TITLES: Final = {key: title.capitalize() for title, key in SUBJECTS.items()}
_RANGE: Final = re.compile(r"(\d+)(?:\s*-\s*(\d+))?")
_BASIC_LEVELS: Final = (1, 2)
"""In the CSTF, basic Prevent awareness covers levels 1 and 2 of preventing radicalisation."""


@dataclass(frozen=True, slots=True, order=True)
class Target:
    """A required item. ``subject`` is a CSTF subject, or the name of another competence, which has no levels."""

    subject: str
    level: str = ""
    """Empty matches any level."""
    topic: str = ""
    """Any further words in the competence's name, in lower case. Empty matches any topic."""
    competence_id: str = ""
    """The ID of a non-CSTF competence, if ESR has defined it."""

    @property
    def subject_title(self) -> str:
        """The subject's display name."""
        return _TITLES.get(self.subject, self.subject)

    @property
    def title(self) -> str:
        """The display name, including level and topic."""
        level = f"level {self.level}" if self.level else ""
        return ", ".join(part for part in (self.subject_title, level, self.topic) if part)


def meets_target(skill: CoreSkill, target: Target, *, higher_levels: bool) -> bool:
    """Whether a CSTF competence has the target's subject and topic and covers its level.

    With ``higher_levels``, a higher level of the subject also meets it, whatever its topic.
    """
    if skill.subject != target.subject:
        return False
    if not target.level:
        return True
    held, required = parse_levels(skill.level), parse_levels(target.level)
    if held is None or required is None:
        return skill.level == target.level
    if higher_levels and held[1] > required[1]:
        return True
    same_topic = target.topic in ("", skill.topic.casefold())
    return same_topic and held[0] <= required[0] and required[1] <= held[1]


def parse_levels(level: str) -> tuple[int, int] | None:
    """Return the lowest and highest level in a string, or None if it has none."""
    if level == "basic":
        return _BASIC_LEVELS
    match = _RANGE.fullmatch(level)
    return (int(match[1]), int(match[2] or match[1])) if match else None
