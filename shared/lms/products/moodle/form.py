"""Builds forms for Moodle's web service, counting the bracketed variables before sending.

PHP silently drops form variables beyond its limit, so a long form is split into several, and an account that does not
fit on its own is rejected.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final
from urllib.parse import urlencode

from shared.lms.web_services.client import FIXED_VARIABLE_COUNT, MAX_FORM_BYTES

Pairs = list[tuple[str, str]]
Key = int
"""An account's id in Moodle."""

MAX_ACCOUNTS_PER_CALL: Final = 100
"""Accounts per call. More are no faster, and leave more outcomes unknown if a response is lost."""


@dataclass(frozen=True, slots=True)
class UserEntry:
    """One account in a create or update call. ``custom`` holds profile fields by short name."""

    values: Mapping[str, str]
    custom: Sequence[tuple[str, str]] = field(default=())

    @property
    def is_empty(self) -> bool:
        """Whether the entry has no values other than the ID."""
        return not self.custom and set(self.values) <= {"id"}

    def pairs(self, index: int) -> Pairs:
        """Return this account's form variables for the given list index."""
        user = f"users[{index}]"
        pairs = [(f"{user}[{name}]", value) for name, value in self.values.items()]
        if "id" in self.values and self.values.get("auth", "manual") != "manual":
            # A first password that was never changed would lock the user out: Moodle cannot change one in a directory.
            preference = f"{user}[preferences][0]"
            pairs += [(f"{preference}[type]", "auth_forcepasswordchange"), (f"{preference}[value]", "0")]
        for number, (name, value) in enumerate(self.custom):
            pairs += [
                (f"{user}[customfields][{number}][type]", name),
                (f"{user}[customfields][{number}][value]", value),
            ]
        return pairs


def users_form(entries: Sequence[UserEntry]) -> Pairs:
    """Build the form variables for a call with several accounts."""
    return [pair for index, entry in enumerate(entries) for pair in entry.pairs(index)]


def fits_in_form(entry: UserEntry, variables: int) -> bool:
    """Return whether one account fits in a form limited to ``variables`` variables."""
    pairs = entry.pairs(MAX_ACCOUNTS_PER_CALL)
    return FIXED_VARIABLE_COUNT + len(pairs) <= variables and _encoded_size(pairs) <= MAX_FORM_BYTES // 2


def batch_entries(entries: Sequence[tuple[Key, UserEntry]], variables: int) -> Iterator[list[tuple[Key, UserEntry]]]:
    """Split the accounts into as few forms as possible. Each account must fit on its own."""
    batch: list[tuple[Key, UserEntry]] = []
    count, size = FIXED_VARIABLE_COUNT, 0
    for item in entries:
        pairs = item[1].pairs(MAX_ACCOUNTS_PER_CALL)
        entry_size = _encoded_size(pairs)
        if batch and (
            count + len(pairs) > variables
            or size + entry_size > MAX_FORM_BYTES // 2
            or len(batch) == MAX_ACCOUNTS_PER_CALL
        ):
            yield batch
            batch, count, size = [], FIXED_VARIABLE_COUNT, 0
        batch.append(item)
        count += len(pairs)
        size += entry_size
    if batch:
        yield batch


def batch_values(values: Sequence[str], variables: int, reserved: int) -> Iterator[Sequence[str]]:
    """Yield lookup values in batches that fit alongside ``reserved`` other variables."""
    step = min(MAX_ACCOUNTS_PER_CALL, variables - FIXED_VARIABLE_COUNT - reserved)
    for start in range(0, len(values), step):
        yield values[start : start + step]


def _encoded_size(pairs: Pairs) -> int:
    return len(urlencode(pairs)) + 1
