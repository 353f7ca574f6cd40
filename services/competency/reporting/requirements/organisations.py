"""A trust's organisations as a tree. No I/O."""

from collections import defaultdict
from collections.abc import Collection, Iterable
from typing import NamedTuple


class Organisation(NamedTuple):
    """An ESR organisation. One that has ended is kept, because people may still be assigned to it."""

    organisation_id: str
    name: str
    parent_id: str = ""


class OrganisationTree:
    """Tolerates what ESR may send: parents that are missing, several roots, and loops."""

    def __init__(self, organisations: Iterable[Organisation] = ()) -> None:
        self._by_id = {organisation.organisation_id: organisation for organisation in organisations}
        self._parents = {key: item.parent_id for key, item in self._by_id.items() if item.parent_id in self._by_id}
        for key in sorted(self._parents):
            self._break_loop(key)
        self._children: dict[str, list[str]] = defaultdict(list)
        for key in sorted(self._by_id, key=lambda key: (self.name(key).casefold(), key)):
            self._children[self._parents.get(key, "")].append(key)
        self._ancestors: dict[str, tuple[str, ...]] = {}

    @property
    def ids(self) -> Collection[str]:
        """The IDs of all organisations."""
        return self._by_id.keys()

    @property
    def roots(self) -> tuple[str, ...]:
        """The organisations without a parent, in order of name."""
        return self.children("")

    def name(self, organisation_id: str) -> str:
        """Return an organisation's name, or empty if ESR has not sent it."""
        organisation = self._by_id.get(organisation_id)
        return organisation.name if organisation else ""

    def children(self, organisation_id: str) -> tuple[str, ...]:
        """Return the organisations directly beneath one, in order of name."""
        return tuple(self._children.get(organisation_id, ()))

    def ancestors(self, organisation_id: str) -> tuple[str, ...]:
        """Return the organisation itself, then its parent, and so on up to the root."""
        if organisation_id not in self._ancestors:
            path = [organisation_id]
            while path[-1] in self._parents:
                path.append(self._parents[path[-1]])
            self._ancestors[organisation_id] = tuple(path)
        return self._ancestors[organisation_id]

    def is_within(self, organisation_ids: Iterable[str], roots: Collection[str]) -> bool:
        """Whether any of the organisations is one of ``roots`` or beneath one."""
        return any(ancestor in roots for key in organisation_ids for ancestor in self.ancestors(key))

    def _break_loop(self, start: str) -> None:
        seen, key = set[str](), start
        while key in self._parents and key not in seen:
            seen.add(key)
            key = self._parents[key]
        if key in seen:
            del self._parents[key]
