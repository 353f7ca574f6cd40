"""Reads what a competence means from its ID and its names, by a framework.

National names have the form ``<prefix><subject> - <level> - <topic> - <period>|``. Only the subject is required.
"""

import re
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import cache, cached_property, lru_cache
from hashlib import sha256
from pathlib import Path
from typing import Final

import yaml

from shared.formats.cstf import PERIOD, CoreSkill
from shared.formats.framework.document import FrameworkDocument, FrameworkLevel, FrameworkSubject
from shared.formats.framework.spellings import fold_text, spell_level

UNKNOWN_LEVEL: Final = "unknown"
"""The level of a name whose wording the framework does not have. It meets no requirement for a level."""

NATIONAL_PREFIX: Final = "nhs|"

_BUILT_IN: Final = Path(__file__).with_name("cstf.yaml")
_REMARK: Final = re.compile(r"\s*\([^)]*\)")
_EDITION: Final = re.compile(r"(version|v)\s*[\d.]+|\d{4}|new")
_LEVEL: Final = re.compile(r"levels?\s+(.+)", re.IGNORECASE)
_RANGE: Final = re.compile(r"(\d+)(?:\s*-\s*(\d+))?")
_CACHE_SIZE: Final = 4096

LevelRange = tuple[int, int]
"""The lowest and the highest level."""


class Framework:
    """A framework, indexed for reading names. Raises ValueError if two subjects share a name or a competence."""

    def __init__(self, document: FrameworkDocument) -> None:
        self.document = document
        self.subjects = {subject.key: subject for subject in document.subjects}
        self.titles = {subject.key: subject.title for subject in document.subjects}
        self.required = tuple(subject.key for subject in document.subjects if subject.required)
        self._by_name: dict[str, FrameworkSubject] = {}
        self._stated: dict[str, CoreSkill] = {}
        self._ranges: dict[str, dict[str, str]] = {}
        self._no_period = {name.casefold() for name in document.no_period}
        for subject in document.subjects:
            self._index_subject(subject)
        self.read_name = lru_cache(_CACHE_SIZE)(self._read_name)
        self.read_competence = lru_cache(_CACHE_SIZE)(self._read_competence)

    @cached_property
    def checksum(self) -> str:
        """Tells it from others. That of the built-in one is empty, so that editing it derives nobody again."""
        return "" if self is load_built_in() else sha256(self.document.model_dump_json().encode()).hexdigest()

    def is_national(self, name: str) -> bool:
        """Whether the framework should know a name: it is national, and not among those to ignore."""
        folded = fold_text(name).casefold()
        prefixes = (NATIONAL_PREFIX, *map(str.casefold, self.document.prefixes))
        return folded.startswith(prefixes) and not folded.startswith(tuple(map(str.casefold, self.document.ignore)))

    def get_stated(self, references: Sequence[str]) -> CoreSkill | None:
        """Return the meaning that ``competences`` states for the first of these IDs or names that it has."""
        return next((self._stated[name] for name in map(fold_text, references) if name in self._stated), None)

    def parse_range(self, subject: str, level: str) -> LevelRange | None:
        """Return the numbered levels that a level stands for, or None if it has no numbers."""
        covered = self._ranges.get(level, {})
        match = _RANGE.fullmatch(covered.get(subject) or next(iter(covered.values()), level))
        return (int(match[1]), int(match[2] or match[1])) if match else None

    def has_level(self, subject: FrameworkSubject, level: str) -> bool:
        """Whether a subject has a level, or levels that cover its numbers."""
        levels = {subject.default_level.casefold(), *(entry.key for entry in subject.levels)} - {""}
        ranges = [found for name in levels if (found := self.parse_range(subject.key, name))]
        ends = self.parse_range(subject.key, level)
        if ends is None:
            return level in levels
        return all(any(lowest <= end <= highest for lowest, highest in ranges) for end in ends)

    def list_topics(self, subject: str, level: str) -> list[str]:
        """Return the topics of a level."""
        return [topic for entry in self.subjects[subject].levels if entry.key == level for topic in entry.topics]

    def list_parts(self) -> Iterator[tuple[str, FrameworkLevel]]:
        """Yield each subject's key with each entry that is met by other competences."""
        for subject in self.subjects.values():
            yield from ((subject.key, entry) for entry in subject.levels if entry.all_of or entry.any_of)

    def find_patients(self, topic: str) -> str:
        """Return whose care a topic is about."""
        words = set(re.findall(r"\w+", topic.casefold()))
        groups = self.document.patients
        for group in groups[1:]:
            if not words.isdisjoint(map(str.casefold, (group.name, *group.words))):
                return group.name
        return groups[0].name

    def normalise_level(self, subject: str, level: str) -> str:
        """Return the level that a rule means, which it may spell as a framework file may."""
        written, described = level.strip().casefold(), self.subjects.get(subject)
        if not written or described is None or self.has_level(described, written):
            return written
        spelt = spell_level(written, (entry.key for entry in described.levels))
        return spelt if self.has_level(described, spelt) else written

    def normalise_topic(self, topic: str) -> str:
        """Return a rule's topic in lower case, without the words by which a name says that it has no period."""
        parts = fold_text(topic).strip().casefold().split(" - ")
        return " - ".join(part for part in parts if part not in self._no_period)

    def contradicts(self, skill: CoreSkill, name: str) -> bool:
        """Whether the framework knows a name as training other than ``skill``."""
        other = self.read_name(name)
        if other is None or not other.is_known:
            return False
        if other.subject != skill.subject:
            return True
        if other.topic and skill.topic and other.topic.casefold() != skill.topic.casefold():
            return True
        first, second = self.parse_range(skill.subject, skill.level), self.parse_range(other.subject, other.level)
        if first is None or second is None:
            return skill.level != other.level
        return first[1] < second[0] or second[1] < first[0]

    def _index_subject(self, subject: FrameworkSubject) -> None:
        for name in subject.names:
            other = self._by_name.setdefault(_fold_subject(name), subject)
            if other is not subject:
                raise ValueError(f"'{name}' is a name of both {other.key} and {subject.key}. Check the keys")
        for entry in subject.levels:
            if entry.covers:
                self._ranges.setdefault(entry.key, {})[subject.key] = entry.covers
            skill = CoreSkill(subject.key, entry.key, "".join(entry.topics), assumption=entry.assumption)
            for reference in entry.competences:
                if self._stated.setdefault(reference, skill) != skill:
                    raise ValueError(f"'{reference}' is in 'competences' twice. A competence has one meaning")

    def _read_competence(self, competence_id: str, current_name: str, names: tuple[str, ...]) -> CoreSkill | None:
        """Return a competence's meaning: the stated one, or else that of the first of ``names`` that is known."""
        skills = [skill for skill in map(self.read_name, names) if skill]
        known = [skill for skill in skills if skill.is_known]
        meaning = self.get_stated((competence_id, current_name, *names)) or next(iter(known or skills), None)
        return replace(meaning, period=_find_period(current_name)) if meaning else None

    def _read_name(self, name: str) -> CoreSkill | None:
        """Return a name's meaning, or None if it is not of one of the subjects."""
        name = fold_text(name)
        if name in self._stated:
            return replace(self._stated[name], period=_find_period(name))
        for prefix in self.document.prefixes:
            if not name.startswith(prefix):
                continue
            parts = _split_name(name.removeprefix(prefix).lstrip("|"))
            for count in range(len(parts), 0, -1):
                head = " - ".join(parts[:count])
                if subject := self._by_name.get(_fold_subject(head)):
                    return replace(self._read_parts(subject, head, parts[count:]), period=_find_period(name))
        return None

    def _read_parts(self, subject: FrameworkSubject, head: str, parts: Sequence[str]) -> CoreSkill:
        level, assumption, topics = "", "", []
        for part in parts:
            plain = _REMARK.sub("", part)
            if entry := _find_worded_level(subject, part) or _find_worded_level(subject, plain):
                if not level or entry.covers:  # a number that the name states outranks a wording
                    level, assumption = entry.key, entry.assumption
            elif match := _LEVEL.fullmatch(plain):
                level, assumption = _shorten_level(match[1]), ""
            elif part and not PERIOD.fullmatch(plain) and part.casefold() not in self._no_period:
                topics.append(part)
        topic = " - ".join(topics)
        with_topic = {entry.key for entry in subject.levels if topic.casefold() in map(str.casefold, entry.topics)}
        if not level and len(with_topic) == 1:
            (level,) = with_topic
        has_unknown_remark = self._has_unknown_remark(subject, (head, *parts))
        if not (level or topic or has_unknown_remark):
            level = subject.default_level.casefold()
        is_known = self.has_level(subject, level) and (not topic or level in with_topic) and not has_unknown_remark
        return CoreSkill(subject.key, level or UNKNOWN_LEVEL, topic, is_known=is_known, assumption=assumption)

    def _has_unknown_remark(self, subject: FrameworkSubject, parts: Sequence[str]) -> bool:
        """Whether words in brackets may make it other training, as *(Wardens only)* does and *(Version 2)* does not."""
        wordings = [*self.document.words, *subject.words, *subject.names, *subject.aliases]
        for entry in subject.levels:
            wordings += (*entry.names, *entry.topics, *entry.aliases)
        known = set(map(str.casefold, wordings))
        for part in set(map(str.casefold, parts)) - known:
            remarks = {remark.strip(" ()") for remark in _REMARK.findall(part)}
            if not all(map(_EDITION.fullmatch, remarks - known)):
                return True
        return False


@lru_cache(maxsize=64)
def index_framework(document: FrameworkDocument) -> Framework:
    """Return the framework of a whole document. Raises ValueError."""
    return Framework(document)


@cache
def load_built_in() -> Framework:
    """Return the CSTF."""
    loader = getattr(yaml, "CSafeLoader", yaml.SafeLoader)  # every command reads it
    content = yaml.load(_BUILT_IN.read_text(encoding="utf-8"), loader)  # noqa: S506 - both loaders are safe
    return Framework(FrameworkDocument().extend(FrameworkDocument.model_validate(content)))


def _find_worded_level(subject: FrameworkSubject, part: str) -> FrameworkLevel | None:
    """The last entry wins, so that a trust's file can give a wording another level."""
    for entry in reversed(subject.levels):
        if part.casefold() in map(str.casefold, entry.names):
            return entry
    is_named = [entry for entry in subject.levels if not entry.key.isdecimal() and entry.key == part.casefold()]
    return next(iter(is_named), None)


def _split_name(name: str) -> list[str]:
    return [part.strip() for part in name.rstrip("|").split(" - ")]


def _fold_subject(name: str) -> str:
    return _REMARK.sub("", name).casefold().removeprefix("nhs ").strip()


def _find_period(name: str) -> str:
    for part in reversed(_split_name(name)):
        if match := PERIOD.fullmatch(_REMARK.sub("", part)):
            count = int(match[1])
            return f"{count} {match[2].lower()}{'' if count == 1 else 's'}"
    return ""


def _shorten_level(text: str) -> str:
    """Shorten ``3, 4 & 5`` to ``3-5``. A level without numbers is only lower-cased."""
    numbers = re.findall(r"\d+", text)
    if not numbers:
        return text.casefold()
    return numbers[0] if len(numbers) == 1 else f"{numbers[0]}-{numbers[-1]}"
