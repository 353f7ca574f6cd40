"""Turns the pairs between trusts into the links that records publish. No I/O."""

from collections import defaultdict
from collections.abc import Container, Iterable, Iterator
from itertools import product

from msgspec.structs import replace

from services.people.derivation.partners import Partners
from services.people.links.model import (
    NO_PAIR,
    CrossKey,
    CrossPairs,
    Groups,
    RecordKey,
    get_group,
    make_shared_site_key,
)
from services.people.links.placements import merge_periods
from shared.events import RecordLink


def build_links(pairs: CrossPairs, groups: Groups) -> Iterator[tuple[RecordKey, RecordLink]]:
    """Yield both sides of every link, with the record that lists it.

    Copied training is not forwarded again, so an active link extends to the confirmed duplicates of both records.
    """
    active: dict[CrossKey, dict[str, str]] = defaultdict(dict)
    for key, pair in sorted(pairs.items()):
        if pair.state == "same":
            for first, second in product(get_group(groups, key.first), get_group(groups, key.second)):
                active[CrossKey(key.purpose, first, second)] |= pair.periods
        elif pair.state == "open":
            yield key.first, RecordLink(*key.second, key.purpose, "proposed")
            yield key.second, RecordLink(*key.first, key.purpose, "proposed")
    for (purpose, first, second), periods in active.items():
        start, end = merge_periods(periods) if periods else ("", "")
        yield first, RecordLink(*second, purpose, "active", start, end, is_host=purpose == "placement")
        yield second, RecordLink(*first, purpose, "active", start, end)


def list_ended_links(published: Iterable[RecordLink], partners: Partners) -> list[RecordLink]:
    """Return a record's published links that have no agreement any more, as ended.

    They stay as they were last published, so the other trust's data is not read again and may be purged.
    """
    return [
        replace(link, state="ended")
        for link in published
        if is_crossing(link) and not partners.allows(link.vpd, link.purpose, is_host=link.is_host)
    ]


def list_erased_links(
    own: RecordKey,
    published: Iterable[RecordLink],
    current: Iterable[RecordLink],
    pairs: CrossPairs,
    erased: Container[RecordKey],
) -> list[RecordLink]:
    """Return a record's published links to erased records, as ended. Leaving them out would withdraw their training.

    An ended link stays if the erased person comes back, until the two are linked again or found to be different.
    """
    linked = {(link.key, link.purpose) for link in current if is_crossing(link)}
    return [
        replace(link, state="ended")
        for link in published
        if is_crossing(link)
        and (link.key, link.purpose) not in linked
        and (link.state == "ended" or (link.vpd, link.person_id) in erased)
        and pairs.get(make_shared_site_key(own, (link.vpd, link.person_id)), NO_PAIR).state != "different"
    ]


def is_crossing(link: RecordLink) -> bool:
    """Return whether data crosses, or has crossed, between trusts over this link."""
    return link.purpose != "duplicate" and link.state != "proposed"
