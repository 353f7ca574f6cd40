"""Builds forms for Moodle's web service, counting the bracketed variables before sending.

PHP silently drops form variables beyond its limit, so a long form is split into several, and an account that does not
fit on its own is rejected.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final
from urllib.parse import urlencode

from shared.lms.web_services.client import HEAD, MAX_BYTES

Pairs = list[tuple[str, str]]
Key = int
"""An account's id in Moodle."""

MOST: Final = 100
"""Accounts per call. More are no faster, and leave more outcomes unknown if a response is lost."""


@dataclass(frozen=True, slots=True)
class Entry:
    """One account of a creating or updating call. ``custom``: profile fields by short name."""

    values: Mapping[str, str]
    custom: Sequence[tuple[str, str]] = field(default=())

    @property
    def empty(self) -> bool:
        """Whether there is nothing to write but the id."""
        return not self.custom and set(self.values) <= {"id"}

    def pairs(self, index: int) -> Pairs:
        """Return this account's form variables for the given list index."""
        user = f"users[{index}]"
        pairs = [(f"{user}[{name}]", value) for name, value in self.values.items()]
        for number, (name, value) in enumerate(self.custom):
            pairs += [
                (f"{user}[customfields][{number}][type]", name),
                (f"{user}[customfields][{number}][value]", value),
            ]
        return pairs


def users_form(entries: Sequence[Entry]) -> Pairs:
    """Return the variables of a call for several accounts."""
    return [pair for index, entry in enumerate(entries) for pair in entry.pairs(index)]


def fits(entry: Entry, variables: int) -> bool:
    """Whether one account fits into a form of so many variables."""
    pairs = entry.pairs(MOST)
    return HEAD + len(pairs) <= variables and _size(pairs) <= MAX_BYTES // 2


def packs(entries: Sequence[tuple[Key, Entry]], variables: int) -> Iterator[list[tuple[Key, Entry]]]:
    """Split the accounts into as few forms as possible. Each account must fit on its own."""
    pack: list[tuple[Key, Entry]] = []
    count, size = HEAD, 0
    for one in entries:
        pairs = one[1].pairs(MOST)
        bytes_ = _size(pairs)
        if pack and (count + len(pairs) > variables or size + bytes_ > MAX_BYTES // 2 or len(pack) == MOST):
            yield pack
            pack, count, size = [], HEAD, 0
        pack.append(one)
        count += len(pairs)
        size += bytes_
    if pack:
        yield pack


def slices(values: Sequence[str], variables: int, taken: int) -> Iterator[Sequence[str]]:
    """Yield lookup values in batches that fit alongside ``reserved`` other variables."""
    step = min(MOST, variables - HEAD - taken)
    for start in range(0, len(values), step):
        yield values[start : start + step]


def _size(pairs: Pairs) -> int:
    return len(urlencode(pairs)) + 1
