"""Compares the subjects, levels and topics of a competence and a certification. No I/O.

A name that states no subject, level or topic, such as *Induction day*, differs from nothing.
"""

from collections.abc import Callable, Iterable
from dataclasses import dataclass
from functools import lru_cache
from typing import NamedTuple

from services.competency.training.translation.course_names import (
    find_groups,
    find_levels,
    find_subjects,
    find_trailing_level,
    read_subject,
)
from shared.config.mappings import Direction, MappingCode
from shared.formats.cstf import CoreSkill, shorten_competence_name
from shared.formats.framework.meanings import Framework, LevelRange


@dataclass(frozen=True, slots=True)
class NameComparison:
    """A competence with its meaning, and the ID number and name of the certification that it is mapped to."""

    framework: Framework
    competence: str
    skill: CoreSkill | None
    idnumber: str
    name: str

    @property
    def _title(self) -> str:
        return shorten_competence_name(self.competence)

    @property
    def _subjects(self) -> frozenset[str]:
        return frozenset({self.skill.subject}) if self.skill else find_subjects(self._title, self.framework)

    def describe_subjects(self) -> str:
        """Return a sentence if the subjects differ, or else an empty string."""
        in_esr = self._subjects
        in_lms = find_subjects(self.name, self.framework) or find_subjects(self.idnumber, self.framework)
        if not in_esr or not in_lms or in_esr & in_lms:
            return ""
        return self._describe("subjects", self._list_titles(in_esr), self._list_titles(in_lms))

    def describe_levels(self, *, to_lms: bool, to_esr: bool) -> str:
        """Return a sentence if a direction would grant a level or topic that was not taught."""
        esr_levels = self._read_competence_levels()
        lms_levels = self._read_levels(self.name) or self._read_levels(self.idnumber)
        if _grants_more(esr_levels, lms_levels, to_lms=to_lms, to_esr=to_esr):
            return self._describe("levels", f"level {_join(esr_levels)}", f"level {_join(lms_levels)}")
        if not any(entry.topics for key in self._subjects for entry in self.framework.subjects[key].levels):
            return ""
        document = self.framework.document
        grades = [grade.name for grade in document.grades]
        for groups in (document.patients, document.grades):
            in_esr = find_groups(self.skill.topic if self.skill else self._title, groups)
            in_lms = find_groups(self.name, groups) or find_groups(self.idnumber, groups)
            if groups is document.grades:
                differ = _grants_more(in_esr, in_lms, to_lms=to_lms, to_esr=to_esr, rank=grades.index)
            else:
                differ = bool(in_esr and in_lms) and in_esr.isdisjoint(in_lms)
            if differ:
                return self._describe("topics", _join(in_esr), _join(in_lms))
        return ""

    def _describe(self, noun: str, in_esr: str, in_lms: str) -> str:
        return f"the {noun} differ: '{self._title}' is {in_esr}, but '{self.idnumber}' is {in_lms}"

    def _list_titles(self, subjects: Iterable[str]) -> str:
        return " and ".join(self.framework.titles[subject].lower() for subject in sorted(subjects))

    def _read_competence_levels(self) -> set[str]:
        skill = self.skill
        if skill is None or skill.level == self.framework.subjects[skill.subject].default_level:
            return _list_numbers(find_levels(self._title)) if skill else self._read_levels(self._title)
        return _list_numbers(self.framework.parse_range(skill.subject, skill.level))

    def _read_levels(self, name: str) -> set[str]:
        """Return the levels that a name states by number, or by a level's own name such as *basic*."""
        subjects = find_subjects(name, self.framework)
        levels = find_levels(name)
        if levels is None and len(subjects) == 1:
            (key,) = subjects
            given = read_subject(name, self.framework.subjects[key], self.framework).levels
            named = sorted(level for level in given if not level.isdecimal())
            levels = self.framework.parse_range(key, named[0]) if named else None
        if levels is None and subjects:  # the 1 of SGA1 is a level, and that of COURSE1 is not
            levels = find_trailing_level(name)
        return _list_numbers(levels)


class Mismatch(NamedTuple):
    """How a mapping's two names differ, and the direction that would grant what was not taught."""

    code: MappingCode
    message: str
    direction: Direction


@lru_cache(maxsize=4096)  # every batch of people has a catalogue of its own
def find_mismatch(names: NameComparison, direction: Direction) -> Mismatch | None:
    """Return the difference that matters to a mapping in this direction, if there is one."""
    if message := names.describe_subjects():
        return Mismatch(MappingCode.MW10, message, direction)
    to_lms = names.describe_levels(to_lms=True, to_esr=False) if direction != "to-esr" else ""
    to_esr = names.describe_levels(to_lms=False, to_esr=True) if direction != "to-lms" else ""
    if to_lms and to_esr:
        return Mismatch(MappingCode.MW11, to_esr, "both")
    if to_lms or to_esr:
        return Mismatch(MappingCode.MW11, to_lms or to_esr, "to-lms" if to_lms else "to-esr")
    return None


def _grants_more(
    in_esr: set[str], in_lms: set[str], *, to_lms: bool, to_esr: bool, rank: Callable[[str], int] = int
) -> bool:
    """Whether training flows from a lower level to a higher one. A higher level includes the lower ones."""
    if not (in_esr and in_lms) or in_esr & in_lms:
        return False
    is_esr_higher = max(map(rank, in_esr)) > max(map(rank, in_lms))
    return to_esr if is_esr_higher else to_lms


def _list_numbers(levels: LevelRange | None) -> set[str]:
    return {str(level) for level in range(levels[0], levels[1] + 1)} if levels else set()


def _join(values: set[str]) -> str:
    return " and ".join(sorted(values))
