"""Reads from an entry's name whether it teaches what ESR records. A reading only ever raises a question. No I/O."""

import re
from collections import defaultdict
from collections.abc import Iterable
from dataclasses import dataclass, replace
from datetime import date
from string import digits
from typing import Final

from services.competency.training.mappings.name_matching import CertificationMatcher, CertificationOption
from services.competency.training.translation.catalogue import Catalogue, Definition, version_family
from services.competency.training.translation.course_names import (
    Words,
    find_levels,
    find_subjects,
    read_subject,
    remove_periods,
    split_words,
)

_EDITION: Final = re.compile(
    r"(?<!\d)(?:19|20)\d\d(?:\s*[-/–]\s*(?:20)?\d\d)?(?!\d)|\b\d\d/\d\d\b|\bcopy(?:\s+of|\s*\d+)?\b|\bdo not use\b"
    r"|\b(?:new|old|archived?|retired|legacy|previous|revised|updated|duplicate|draft|edition|version)\b",
    re.IGNORECASE,
)
_QUALIFIER: Final = re.compile(r"\([^()]*\)\s*$|(?:\s[-–]|:)\s[^-–:]*$")
_CONJUNCTION: Final = re.compile(r"\s(?:and|with|plus|[&+/])\s|,\s", re.IGNORECASE)
_MAX_OTHER_WORDS: Final = 2
_OCCASIONS: Final = split_words("day days week part bundle package programme combined")
_OTHER_TRAINING: Final = split_words(
    "trainer instructor assessor facilitator forum audit meeting conference network feedback evaluation survey policy"
)
"""Such a course is about a subject, without giving its competence."""
_ROLES: Final = split_words("warden marshal link champion lead leads guardian owner manager coordinator officer")


@dataclass(frozen=True, slots=True)
class NameReading:
    """What a name suggests."""

    competences: tuple[Definition, ...] = ()
    """One for each subject that it mentions."""
    namesakes: tuple[str, ...] = ()
    """The mapped certifications that have the same name, but for a year, a version or a remark."""
    is_whole: bool = False
    """Whether those competences explain all of it."""
    has_full_name: bool = False
    """Whether it has a subject's whole name and little else, which *Fire Warden* has not."""
    is_part: bool = False
    """Whether it suggests only a part of a competence, such as the theory."""
    is_generic: bool = False
    """Whether it could be any mandatory training, such as *Core Skills Day*."""


class NameReader:
    """Reads names against a trust's competences and mapped certifications."""

    def __init__(self, catalogue: Catalogue, mapped_names: dict[str, str], day: date) -> None:
        self._catalogue = catalogue
        self._framework = catalogue.framework
        self._current = [item for item in catalogue.definitions.values() if item.skill and item.is_current_on(day)]
        self._matcher = CertificationMatcher((), self._current, self._framework)
        self._ordinary = frozenset[str]().union(*map(split_words, self._framework.document.words))
        self._mapped_by_stem: dict[Words, list[str]] = defaultdict(list)
        for idnumber, name in sorted(mapped_names.items()):
            for stem in self.list_stems(idnumber, name):
                self._mapped_by_stem[stem].append(idnumber)

    def read(self, idnumber: str, name: str) -> NameReading:
        """Return what an entry seems to teach. Either argument may be empty."""
        if namesakes := self._list_namesakes(idnumber, name):
            return NameReading(namesakes=namesakes, is_whole=True)
        title = _remove_edition(name or idnumber)
        reading = self._read_subjects(idnumber, title if name else "", title)
        if not (name or reading.competences):  # in FIRE2, the number may be a version and not a level
            reading = self._read_subjects("", title.rstrip(digits), title.rstrip(digits))
            return replace(reading, is_whole=False, has_full_name=reading.is_whole)
        head = _QUALIFIER.sub("", title) if name else ""
        is_bracketed = len(split_words(head)) > 1 and title.rstrip().endswith(")")
        namesakes = () if reading.competences else self._list_namesakes("", head)
        if namesakes and not split_words(title) & (_OTHER_TRAINING | _ROLES):
            return NameReading(namesakes=namesakes, is_whole=is_bracketed, has_full_name=True)
        if reading.is_whole or not reading.competences:
            return replace(reading, is_generic=bool(name) and split_words(title) <= self._ordinary | _OCCASIONS)
        # "Fire Safety (Community)" is Fire Safety for some of the staff, and "Fire Safety (Wardens)" is not.
        has_level = find_levels(title) is not None
        other_training = _OTHER_TRAINING if has_level else _OTHER_TRAINING | _ROLES
        if split_words(title) & other_training:
            return replace(reading, has_full_name=False)
        is_variant = bool(head) and self._read_subjects(idnumber, head, head).is_whole
        signs = (reading.has_full_name or (is_variant and is_bracketed), has_level, is_variant)
        return replace(reading, is_whole=sum(signs) > 1 and not reading.is_part)

    def _list_namesakes(self, idnumber: str, name: str) -> tuple[str, ...]:
        stems = self.list_stems(idnumber, name)
        return tuple(sorted({mapped for stem in stems for mapped in self._mapped_by_stem.get(stem, ())}))

    def _read_subjects(self, idnumber: str, name: str, title: str) -> NameReading:
        subjects = sorted(find_subjects(title, self._framework))
        parts = self._split_by_subject(title)
        fits = []
        is_named = True
        for subject in subjects:
            versions = [item for item in self._current if item.skill and item.skill.subject == subject]
            part = next((part for part in parts if subject in find_subjects(part, self._framework)), title)
            option = CertificationOption(idnumber, name) if len(parts) == 1 else CertificationOption("", part)
            fit = self._matcher.choose_competence(option, versions, self._catalogue.rows_for)
            if fit:
                fits.append(fit)
                is_named &= read_subject(part, self._framework.subjects[subject], self._framework).is_named
        if not fits:
            return NameReading()
        is_part = any(fit.is_part for fit in fits)
        other_words = [fit.other_words for fit in fits]
        unexplained = frozenset.intersection(*other_words) if len(parts) == 1 else frozenset.union(*other_words)
        return NameReading(
            competences=tuple(fit.definition for fit in fits),
            is_whole=is_named and not (is_part or unexplained),
            is_part=is_part,
            has_full_name=self._has_full_name(title, subjects) and len(unexplained) <= _MAX_OTHER_WORDS,
        )

    def _split_by_subject(self, title: str) -> list[str]:
        """Return the parts of a name such as *Fire Safety and Resuscitation Level 2*, so that each keeps its level."""
        subjects = find_subjects(title, self._framework)
        joined = [split_words(name) for name in self._list_names(subjects) if _CONJUNCTION.search(name)]
        for match in _CONJUNCTION.finditer(title) if len(subjects) > 1 else ():
            first, rest = title[: match.start()], title[match.end() :]
            neighbours = split_words(" ".join((*first.split()[-1:], *rest.split()[:1])))
            if len(neighbours) > 1 and any(neighbours <= phrase for phrase in joined):
                continue  # as in Infection Prevention and Control
            in_first, in_rest = find_subjects(first, self._framework), find_subjects(rest, self._framework)
            if len(in_first) == 1 and in_rest == subjects - in_first:
                return [first, *self._split_by_subject(rest)]
        return [title]

    def _has_full_name(self, title: str, subjects: list[str]) -> bool:
        words = split_words(title)
        return any(len(phrase) > 1 and phrase <= words for phrase in map(split_words, self._list_names(subjects)))

    def _list_names(self, subjects: Iterable[str]) -> list[str]:
        entries = [self._framework.subjects[subject] for subject in subjects]
        return [name for entry in entries for name in (*entry.names, *entry.aliases)]

    def list_stems(self, idnumber: str, name: str) -> set[Words]:
        """Return what namesakes have in common. An ID number counts if it is all there is, or names a subject."""
        texts = [name]
        if not name or find_subjects(idnumber, self._framework):
            texts.append(idnumber)
        stems = {split_words(_remove_edition(text)) for text in texts if text}
        # For a subject of the framework, the other words may tell the theory from the practice.
        plain = {stem - self._ordinary for stem in stems if not find_subjects(" ".join(sorted(stem)), self._framework)}
        return {stem for stem in stems | plain if any(not word.isdecimal() for word in stem)}


def list_subjects(certification: str, catalogue: Catalogue) -> dict[tuple[str, ...], Definition]:
    """Return the competence that a certification is sent as, or else received as, for each of its subjects."""
    subjects = {}
    for row in sorted(catalogue.list_rows(certification), key=lambda row: (row.to_esr, row.until is None)):
        definition = catalogue.definition_for(row)
        if definition:
            subjects[version_family(definition)] = definition
    return subjects


def _remove_edition(name: str) -> str:
    return _EDITION.sub(" ", remove_periods(name))
