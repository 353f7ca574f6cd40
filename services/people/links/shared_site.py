"""Decides which records of two trusts on one LMS site are the same person. No I/O."""

from collections import defaultdict
from typing import Final

from msgspec.structs import replace

from services.people.duplicates.rules import agreeing_columns, find_contradictions, is_likely
from services.people.links.model import (
    CrossKey,
    CrossPair,
    CrossPairs,
    Groups,
    RecordKey,
    Records,
    get_group,
    may_link_anew,
)

_ALL_COLUMNS: Final = ("ni_number", "birth_date", "last_name")

_GroupPair = frozenset[frozenset[RecordKey]]


def update_pairs(pairs: CrossPairs, records: Records, groups: Groups) -> dict[CrossKey, CrossPair]:
    """Return the shared-site pairs among ``pairs`` as they are now.

    A decision about two records holds for their confirmed duplicates too, so nobody is asked about those.
    """

    def both_groups(key: CrossKey) -> _GroupPair:
        return frozenset({get_group(groups, key.first), get_group(groups, key.second)})

    updated = {key: _compare(key, pair, records) for key, pair in sorted(pairs.items()) if key.purpose == "shared-site"}
    decided = {both_groups(key) for key, pair in {**pairs, **updated}.items() if pair.state in ("same", "different")}
    left_to_operators = {both_groups(key) for key, pair in updated.items() if pair.decided_by}
    matches: dict[tuple[frozenset[RecordKey], str], set[_GroupPair]] = defaultdict(set)
    for key, pair in updated.items():
        if pair.state == "same" or (pair.state == "open" and both_groups(key) not in decided):
            matches[get_group(groups, key.first), key.second[0]].add(both_groups(key))
            matches[get_group(groups, key.second), key.first[0]].add(both_groups(key))
    for key, pair in updated.items():
        both = both_groups(key)
        rivals = (
            matches[get_group(groups, key.first), key.second[0]] | matches[get_group(groups, key.second), key.first[0]]
        )
        is_certain = pair.state == "open" and pair.agree == _ALL_COLUMNS and rivals == {both}
        is_certain = is_certain and not find_contradictions(records[key.first][:2], records[key.second][:2])
        if is_certain and both not in decided and both not in left_to_operators:
            updated[key] = replace(pair, state="same")
            decided.add(both)
    return {
        key: replace(pair, state="gone", agree=()) if pair.state == "open" and both_groups(key) in decided else pair
        for key, pair in updated.items()
    }


def _compare(key: CrossKey, pair: CrossPair, records: Records) -> CrossPair:
    """Compare two records again. A decision stays, and so does an automatic link until it is contradicted."""
    first, second = records[key.first], records[key.second]
    agree, likely = agreeing_columns(first.identity, second.identity), is_likely(first.identity, second.identity)
    if pair.state in ("same", "different"):
        # The deletion of a record says nothing against the link, and must not withdraw the training that crossed.
        is_deleted = not (first.identity.digest and second.identity.digest)
        if pair.decided_by or likely or is_deleted:
            return replace(pair, agree=agree)
    if likely and may_link_anew(first, second):
        return replace(pair, state="open", agree=agree)
    return replace(pair, state="gone", agree=())
