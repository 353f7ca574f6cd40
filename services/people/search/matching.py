"""Ranks people against a search text. No I/O.

Names tolerate accents, punctuation, short forms and typing errors. Numbers are not searched here: they must be
exact, because a number that is nearly right is someone else's.
"""

import re
import sys
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from itertools import product
from typing import Final

import msgspec

from shared.events import Person
from shared.formats.names import is_typing_error, list_forms, split_name

EXACT: Final = 100
"""The lowest score of a match in which every word is spelt as in ESR."""
_SHORT_FORM: Final = 85
_PREFIX: Final = 75
_TYPING_ERROR: Final = 60
_MAX_WORDS: Final = 6
_MIN_PREFIX_LETTERS: Final = 2
_NOT_NAME_LETTERS: Final = re.compile(r"[._]")

_LAST_NAME_BONUS: Final = 4
_FIRST_NAME_BONUS: Final = 2

CURRENT_STATES: Final = ("employee", "applicant", "non_staff")
"""A merged record in one of these states adds its posts to those of the primary record."""
_STATE_ORDER: Final = dict.fromkeys(CURRENT_STATES, 0) | {"leaver": 1}


class SearchEntry(msgspec.Struct, frozen=True, gc=False):
    """The searchable values of one record."""

    person_id: str
    primary_id: str
    state: str
    sort_name: str
    words: tuple[tuple[str, int], ...]
    """Each normalised word of the names, with the bonus for its kind of name."""
    email: str
    organisation_ids: tuple[str, ...]


def build_entry(person: Person) -> SearchEntry:
    """Return a record's entry. Someone who was never staff, such as an unsuccessful applicant, needs their number."""
    is_named = person.state != "out_of_scope" or bool(person.employee_number)
    names = (
        (person.middle_names, 0),
        (person.previous_last_name, 0),
        (person.first_name, _FIRST_NAME_BONUS),
        (person.preferred_name, _FIRST_NAME_BONUS),
        (person.last_name, _LAST_NAME_BONUS),
    )
    return SearchEntry(
        person.person_id,
        person.same_as or person.person_id,
        person.state,
        f"{person.last_name} {person.first_name}".casefold(),
        tuple((word, bonus) for name, bonus in names if name and is_named for word in _list_words(name)),
        person.email.strip().casefold() if is_named else "",
        list_organisation_ids(person),
    )


def list_organisation_ids(person: Person) -> tuple[str, ...]:
    """Return the organisations of all of a person's assignments."""
    return tuple({person.organisation_id, *(job.organisation_id for job in person.jobs)} - {""})


def _list_words(name: str) -> Iterable[str]:
    """Return a name's words, and the whole of it as one word, so that *De Souza* is found as *Desouza*."""
    words = split_name(name)
    return map(sys.intern, (*words, "".join(words)) if len(words) > 1 else words)


def is_whole_name(text: str, person: Person) -> bool:
    """Whether a text is all of a first and a last name of the person, in either order."""
    if set(filter(str.isdigit, text)) - set(f"{person.first_name}{person.last_name}"):
        return False  # a number beside the name may be someone else's
    typed = _split_text(text)
    given_names = (person.first_name, person.preferred_name, f"{person.first_name} {person.middle_names}")
    for given, family in product(given_names, (person.last_name, person.previous_last_name)):
        first, last = split_name(given), split_name(family)
        if not (first and last):
            continue
        if sorted(typed) == sorted(first + last) or "".join(typed) in ("".join(first + last), "".join(last + first)):
            return True
    return False


def _split_text(text: str) -> tuple[str, ...]:
    return split_name(_NOT_NAME_LETTERS.sub(" ", text))


class SearchIndex:
    """A trust's people, indexed by the words of their names and by their e-mail addresses."""

    def __init__(self, entries: Iterable[SearchEntry]) -> None:
        self._entries = {entry.person_id: entry for entry in entries}
        self._by_word: dict[str, dict[str, int]] = defaultdict(dict)
        self._by_email: dict[str, list[str]] = defaultdict(list)
        self._merged_organisations: dict[str, tuple[str, ...]] = defaultdict(tuple)
        for person_id, entry in self._entries.items():
            if entry.primary_id != person_id and entry.state in CURRENT_STATES:
                self._merged_organisations[entry.primary_id] += entry.organisation_ids
            for word, bonus in entry.words:
                self._by_word[word][person_id] = bonus
            if entry.email:
                self._by_email[entry.email].append(person_id)
        self._words = list(self._by_word)

    @property
    def lacks_wards(self) -> bool:
        """Whether there are people, and none of them is in an organisation."""
        return bool(self._entries) and not any(any(entry.organisation_ids) for entry in self._entries.values())

    def rank(self, scores: Mapping[str, int], organisation_ids: Collection[str] | None = None) -> list[tuple[str, int]]:
        """Return the person ID and score of each match, best first. Merged records are found as their primary one."""
        best: dict[str, int] = {}
        for person_id, score in scores.items():
            if person_id not in self._entries:
                continue
            primary = self._entries.get(self._entries[person_id].primary_id) or self._entries[person_id]
            works_in = primary.organisation_ids + self._merged_organisations.get(primary.person_id, ())
            if organisation_ids is None or any(key in organisation_ids for key in works_in):
                best[primary.person_id] = max(score, best.get(primary.person_id, 0))

        def rank(match: tuple[str, int]) -> tuple[int, int, str, str]:
            entry = self._entries[match[0]]
            return (-match[1], _STATE_ORDER.get(entry.state, 2), entry.sort_name, entry.person_id)

        return sorted(best.items(), key=rank)

    def score_records(self, text: str) -> dict[str, int]:
        """Return the score of each record whose name or e-mail address resembles a text."""
        if "@" in text:
            return self._score_emails(text.strip().casefold())
        scores: dict[str, int] = {}
        for words in _list_readings(_split_text(text)[:_MAX_WORDS]):
            for person_id, score in self._score_names(words).items():
                scores[person_id] = max(score, scores.get(person_id, 0))
        return scores

    def _score_emails(self, address: str) -> dict[str, int]:
        if address in self._by_email:
            return dict.fromkeys(self._by_email[address], EXACT)
        close = _find_close(address, list(self._by_email))
        scores = {email: _TYPING_ERROR - slips for email, slips in close.items()}
        mailbox = f"{address.partition('@')[0]}@"  # people remember the mailbox better than the domain
        scores |= {email: _PREFIX for email in self._by_email if email.startswith(mailbox)}
        return {person_id: score for email, score in scores.items() for person_id in self._by_email[email]}

    def _score_names(self, words: Sequence[str]) -> dict[str, int]:
        """Score the people whose names have every word, in any order."""
        per_word = [self._score_word(word, may_be_initial=len(words) > 1) for word in words]
        people = set(per_word[0]).intersection(*per_word[1:])
        return {person_id: sum(scores[person_id] for scores in per_word) // len(words) for person_id in people}

    def _score_word(self, word: str, *, may_be_initial: bool) -> dict[str, int]:
        close = _find_close(word, self._words)
        similar = {other: _TYPING_ERROR - slips for other, slips in close.items() if is_typing_error(word, other)}
        if may_be_initial or len(word) >= _MIN_PREFIX_LETTERS:
            similar |= {other: _PREFIX for other in self._words if other.startswith(word)}
        similar |= dict.fromkeys(list_forms(word), _SHORT_FORM) | {word: EXACT}
        scores: dict[str, int] = {}
        for other, score in similar.items():
            for person_id, bonus in self._by_word.get(other, {}).items():
                scores[person_id] = max(score + bonus, scores.get(person_id, 0))
        return scores


def _list_readings(words: Sequence[str]) -> Iterator[Sequence[str]]:
    """Yield the words as typed, then with each pair joined, so that *O Brien* finds *O'Brien*."""
    if words:
        yield words
    for index in range(len(words) - 1):
        yield (*words[:index], words[index] + words[index + 1], *words[index + 2 :])


def _find_close(text: str, choices: Sequence[str]) -> dict[str, int]:
    """Return the choices within two typing errors of ``text``, each with its number of them."""
    from rapidfuzz import distance, process  # noqa: PLC0415 - slow, and most commands search for nobody

    found = process.extract(text, choices, scorer=distance.OSA.distance, score_cutoff=2, limit=None)
    return {choice: int(slips) for choice, slips, _ in found}
