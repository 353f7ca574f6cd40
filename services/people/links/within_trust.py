"""Derives the links between records of one trust from its pairs. No I/O."""

from collections import defaultdict
from collections.abc import Container, Iterable, Mapping

from msgspec.structs import replace

from services.people.derivation.result import DerivedPerson, with_cause
from services.people.duplicates.pairs import PairKey, PairState
from services.people.duplicates.rules import Identity, choose_primary, is_likely
from services.people.links.model import Groups
from services.people.store import PersonKey
from shared.events import RecordLink

Links = defaultdict[PersonKey, list[RecordLink]]


def build_groups(edges: Iterable[tuple[PersonKey, PersonKey]]) -> Groups:
    """Return the records that are connected by these edges, directly or through others."""
    groups: dict[PersonKey, frozenset[PersonKey]] = {}
    for first, second in edges:
        members = groups.get(first, frozenset({first})) | groups.get(second, frozenset({second}))
        groups |= dict.fromkeys(members, members)
    return groups


def select_pairs(states: Mapping[PairKey, PairState], state: PairState) -> list[tuple[PersonKey, PersonKey]]:
    """Return both records of each pair in this state."""
    return [((vpd, low), (vpd, high)) for (vpd, low, high), current in states.items() if current == state]


def mark_duplicates(derived: dict[PersonKey, DerivedPerson], groups: Groups) -> None:
    """Set ``same_as`` on each duplicate record to its group's primary record."""
    for key, members in groups.items():
        group = [derived[member] for member in sorted(members)]
        primary_id = choose_primary([result.person for result in group])
        newest = max((result.cause for result in group), key=lambda cause: cause.file_no)
        own = with_cause(derived[key], newest)
        derived[key] = replace(own, person=replace(own.person, same_as="" if primary_id == key[1] else primary_id))


def build_links(
    groups: Groups,
    open_pairs: Iterable[tuple[PersonKey, PersonKey]],
    identities: Mapping[PersonKey, Identity],
    published: Container[PersonKey],
) -> Links:
    """Return active links within each group, and proposed links for the likely open pairs.

    A record that is not ``published``, such as an unsuccessful application, has neither account nor training, so it is
    no reason to hold back the other record's account.
    """
    links: Links = defaultdict(list)
    for key, members in groups.items():
        links[key] += [RecordLink(*member, "duplicate", "active") for member in members - {key}]
    for first, second in open_pairs:
        if second in groups.get(first, ()) or first not in published or second not in published:
            continue
        if is_likely(identities[first], identities[second]):
            links[first].append(RecordLink(*second, "duplicate", "proposed"))
            links[second].append(RecordLink(*first, "duplicate", "proposed"))
    return links
