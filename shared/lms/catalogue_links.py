"""Gives each certification a key that outlasts changes of its ID number. No I/O.

Everything inside the bridge names a certification by its key, which is the ID number that it was first listed under.
"""

from collections.abc import Iterable, Sequence
from operator import attrgetter

from msgspec.structs import replace

from shared.events import CertificationLink, ListedCertification


def to_entries(certifications: Iterable[ListedCertification]) -> list[CertificationLink]:
    """Return what identifies certifications as a driver lists them, without keys."""
    return [CertificationLink(item.id, item.created, item.idnumber) for item in certifications]


def link_entries(known: Sequence[CertificationLink], entries: Sequence[CertificationLink]) -> list[CertificationLink]:
    """Return the listed ``entries`` with their keys, followed by the ``known`` links that are no longer listed.

    An entry that is known by its ID and time of creation keeps its key. Any other takes the key of an unlisted link
    whose ID number it has, or else its own ID number. If a listed entry has that key, its ID is appended.
    Of entries that share an ID number, the one that had it first comes first.
    """
    by_identity = {(link.id, link.created): link for link in known if link.id}
    keys: dict[CertificationLink, str] = {}
    taken: set[str] = set()

    def claim(entry: CertificationLink, key: str) -> None:
        if entry not in keys and key not in taken:
            keys[entry] = key
            taken.add(key)

    oldest_first = sorted(set(entries), key=attrgetter("id", "idnumber"))
    for entry in oldest_first:
        if link := by_identity.get((entry.id, entry.created)):
            claim(entry, link.key)
    free_keys = {link.idnumber: link.key for link in reversed(known) if link.key not in taken}
    for entry in oldest_first:
        if entry.idnumber in free_keys:
            claim(entry, free_keys[entry.idnumber])
    for entry in oldest_first:
        claim(entry, entry.idnumber)
    for entry in oldest_first:
        key = entry.idnumber
        while entry not in keys:
            key += f"#{entry.id}"
            claim(entry, key)
    listed = [replace(entry, key=keys[entry]) for entry in oldest_first]
    places = {link: place for place, link in enumerate(known)}
    listed.sort(key=lambda link: places.get(link, len(known)))
    return listed + [replace(link, is_listed=False) for link in known if link.key not in taken]


def have_idnumbers_moved(before: Iterable[CertificationLink], after: Sequence[CertificationLink]) -> bool:
    """Whether an entry has another ID number, or has left its own to another entry."""
    ids, idnumbers = {entry.id for entry in after}, {entry.idnumber for entry in after}
    return any(entry.id in ids or entry.idnumber in idnumbers for entry in set(before).difference(after) if entry.id)


class CatalogueKeys:
    """Translates between keys and the ID numbers of the listed links. What no link has stays as it is."""

    def __init__(self, links: Sequence[CertificationLink] = ()) -> None:
        listed = [link for link in links if link.is_listed]
        self.by_idnumber = {link.idnumber: link.key for link in reversed(listed)}
        """A plugin cannot tell apart the holders of one ID number, so it all counts for the first."""
        self.by_id = {link.id: link.key for link in listed if link.id}
        self._idnumbers = {link.key: link.idnumber for link in listed}
        self._oldest = {link.idnumber: link.key for link in sorted(listed, key=attrgetter("id"), reverse=True)}

    def to_key(self, idnumber: str) -> str:
        """Return the key of the certification that has an ID number."""
        return self.by_idnumber.get(idnumber, idnumber)

    def to_idnumber(self, key: str) -> str:
        """Return a certification's present ID number."""
        return self._idnumbers.get(key, key)

    def can_write(self, key: str) -> bool:
        """Whether a write could reach no other certification. A plugin takes the oldest with the ID number."""
        idnumber = self.to_idnumber(key)
        return self.by_idnumber.get(idnumber, key) == self._oldest.get(idnumber, key) == key
