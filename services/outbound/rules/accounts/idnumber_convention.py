"""Finds a site's convention for idnumbers from the accounts whose owners are known."""

from collections import Counter
from typing import Final

from services.outbound.model.idnumbers import NUMBER_SOURCES, IdnumberConvention, IdnumberPattern
from shared.events import Person

_MIN_ACCOUNTS_WITH_AFFIX: Final = 3
_ENOUGH_ACCOUNTS: Final = 20
_ENOUGH_SHARE: Final = 0.05
"""A few accounts that someone numbered by hand are no convention in a large trust."""


class IdnumberTally:
    """Counts the patterns among a trust's idnumbers."""

    def __init__(self) -> None:
        self.patterns: Counter[IdnumberPattern] = Counter()
        self.accounts = 0
        self._blank_accounts = 0
        self._employees = 0

    def add(self, person: Person, idnumber: str | None) -> None:
        """Count a person. ``idnumber`` is None if they have no account, or one that only the bridge has numbered."""
        if person.state != "employee" or person.same_as:
            return
        self._employees += 1
        if idnumber is None:
            return
        self.accounts += 1
        if not idnumber:
            self._blank_accounts += 1
        for source in NUMBER_SOURCES:
            number = getattr(person, source)
            if number and number in idnumber:
                prefix, _, suffix = idnumber.partition(number)
                self.patterns[IdnumberPattern(source, prefix, suffix)] += 1

    def find_convention(self, key_prefix: str) -> IdnumberConvention | None:
        """Return the pattern that most idnumbers have, unless it is that of the bridge's own keys."""
        pattern = max(self.patterns, key=self._rank, default=None)
        if pattern is None or pattern == IdnumberPattern("person_id", key_prefix):
            return None
        count = self.patterns[pattern]
        if count * 2 <= self.accounts - self._blank_accounts:
            return None
        if count < min(_ENOUGH_ACCOUNTS, self._employees * _ENOUGH_SHARE):
            return None
        if (pattern.prefix or pattern.suffix) and count < _MIN_ACCOUNTS_WITH_AFFIX:
            return None
        return IdnumberConvention(pattern, is_general=count * 2 > self.accounts)

    def _rank(self, pattern: IdnumberPattern) -> tuple[int, ...]:
        return self.patterns[pattern], -len(pattern.prefix + pattern.suffix), -NUMBER_SOURCES.index(pattern.source)
