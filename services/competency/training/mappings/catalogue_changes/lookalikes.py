"""Finds the mapped course of which an entry seems to be a copy, while that course keeps its learners. No I/O."""

import re
from collections.abc import Mapping, Sequence
from typing import Final, NamedTuple

from services.competency.training.mappings.catalogue_changes.entries import Entries
from services.competency.training.mappings.catalogue_changes.learner_moves import FEW, MappedCourse
from services.competency.training.mappings.catalogue_changes.model import CatalogueEntry
from services.competency.training.mappings.catalogue_changes.names import list_subjects
from services.competency.training.translation.catalogue import Catalogue
from services.competency.training.translation.course_names import find_subjects, split_words

_SAME_LEARNERS: Final = 0.8
_YEARLY: Final = ("1 year", "12 month")
_STEM_LETTERS: Final = 4
_DATED_NAME: Final = re.compile(r"\w\W+20\d\d\b|\b20\d\d\W+\w")
_SIGNS_NEEDED: Final = 2
"""Beside the same learners and terms."""


class Original(NamedTuple):
    """A mapped certification. Without the same content, its lookalike may as well be a local course."""

    key: str
    has_same_content: bool


class OriginalFinder:
    """Local courses are often given to everyone too, so the same learners count only with further signs."""

    def __init__(
        self,
        catalogue: Catalogue,
        entries: Entries,
        mapped: Mapping[str, MappedCourse],
        local: Sequence[CatalogueEntry],
    ) -> None:
        """``local`` are the established local courses. What they have is the site's habit, and no sign."""
        self._catalogue = catalogue
        self._entries = entries
        self._mapped = mapped
        self._usual_content = {"", *(entry.content for entry in local)}
        self._usual_terms = {entry.terms for entry in local}

    def find(self, entry: CatalogueEntry) -> Original | None:
        """Return the course whose learners an entry has been given, if it also has that course's content or terms."""
        learners = self._entries.get_learners(entry).current
        if len(learners) < FEW or not self._entries.is_launching(entry):
            return None
        alike = [
            self._entries.by_key[key]
            for key, course in self._mapped.items()
            if len(learners & course.learners) >= _SAME_LEARNERS * max(len(learners), len(course.learners))
        ]
        copied = [
            other for other in alike if other.content == entry.content and entry.content not in self._usual_content
        ]
        if len(copied) == 1:  # otherwise they share a template
            return Original(copied[0].key, has_same_content=True)
        # A name that mentions a subject has been judged by that, as Fire Warden has.
        if not (entry.terms and self._entries.is_recent(entry)) or find_subjects(entry.name, self._catalogue.framework):
            return None
        alike = [other for other in alike if other.terms == entry.terms]
        is_unusual = entry.terms not in self._usual_terms and entry.terms[1] not in _YEARLY
        sharing = [
            key for key, other in self._entries.by_key.items() if key in self._mapped and other.terms == entry.terms
        ]
        signs = (is_unusual, is_unusual and len(sharing) == 1, bool(_DATED_NAME.search(entry.name)))
        scores = {other.key: sum(signs) + self._echoes(entry, other) for other in alike}
        best = max(scores, key=scores.__getitem__, default=None)
        return Original(best, has_same_content=False) if best and scores[best] >= _SIGNS_NEEDED else None

    def _echoes(self, entry: CatalogueEntry, mapped: CatalogueEntry) -> bool:
        """Whether the name has a word like one of its subject's, as *Stay Safe* has for *Fire Safety*."""
        framework = self._catalogue.framework
        skills = [definition.skill for definition in list_subjects(mapped.key, self._catalogue).values()]
        titles = " ".join(framework.titles[skill.subject] for skill in skills if skill)
        own = [word for word in split_words(entry.name) if len(word) >= _STEM_LETTERS]
        return any(word.startswith(tuple(own)) for word in split_words(titles))
