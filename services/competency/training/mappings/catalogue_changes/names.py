"""Reads from an entry's name whether it teaches what ESR records. A reading only ever raises a question. No I/O."""

import re
from collections import defaultdict
from dataclasses import dataclass
from datetime import date
from typing import Final

from services.competency.training.mappings.course_names import (
    Words,
    find_subjects,
    read_subject,
    remove_periods,
    split_words,
)
from services.competency.training.mappings.name_matching import CertificationMatcher, CertificationOption
from services.competency.training.translation.catalogue import Catalogue, Definition, version_family

_EDITION: Final = re.compile(
    r"(?<!\d)(?:19|20)\d\d(?:\s*[-/–]\s*(?:20)?\d\d)?(?!\d)|\b\d\d/\d\d\b|\bcopy(?:\s+of|\s*\d+)?\b|\bdo not use\b"
    r"|\b(?:new|old|archived?|retired|legacy|previous|revised|updated|duplicate|draft|edition|version)\b",
    re.IGNORECASE,
)


@dataclass(frozen=True, slots=True)
class NameReading:
    """What a name suggests."""

    competences: tuple[Definition, ...] = ()
    """One for each subject that it mentions."""
    namesakes: tuple[str, ...] = ()
    """The mapped certifications that have the same name, but for a year or a version."""
    is_whole: bool = False
    """Whether those competences explain all of it."""
    has_full_name: bool = False
    """Whether it has a subject's whole name, which *Fire Warden* has not."""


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
            for stem in self._list_stems(idnumber, name):
                self._mapped_by_stem[stem].append(idnumber)

    def read(self, idnumber: str, name: str) -> NameReading:
        """Return what an entry seems to teach. Either argument may be empty."""
        stems = self._list_stems(idnumber, name)
        namesakes = sorted({mapped for stem in stems for mapped in self._mapped_by_stem.get(stem, ())})
        if namesakes:
            return NameReading(namesakes=tuple(namesakes), is_whole=True)
        title = _remove_edition(name or idnumber)
        subjects = find_subjects(title, self._framework)
        if not subjects:
            return NameReading()
        option = CertificationOption(idnumber, title if name else "")
        competences = []
        is_whole = True
        unexplained = []
        for subject in sorted(subjects):
            versions = [item for item in self._current if item.skill and item.skill.subject == subject]
            fit = self._matcher.choose_competence(option, versions, is_preferred=self._catalogue.rows_for)
            reading = read_subject(title, self._framework.subjects[subject], self._framework)
            if fit:
                competences.append(fit.definition)
                unexplained.append(fit.other_words)
                is_whole &= reading.is_named and not fit.is_part
        if not competences:
            return NameReading()
        is_whole &= not frozenset.intersection(*unexplained)
        return NameReading(tuple(competences), (), is_whole, self._has_full_name(title, subjects))

    def _has_full_name(self, title: str, subjects: frozenset[str]) -> bool:
        words = split_words(title)
        entries = [self._framework.subjects[subject] for subject in subjects]
        phrases = [split_words(name) for entry in entries for name in (*entry.names, *entry.aliases)]
        return any(len(phrase) > 1 and phrase <= words for phrase in phrases)

    def _list_stems(self, idnumber: str, name: str) -> set[Words]:
        """ID numbers are often serial numbers, so one counts only if it is all there is, or names a subject."""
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
