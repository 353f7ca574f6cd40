"""Records each change of a link between trusts in the audit trail."""

from collections.abc import Iterable, Iterator, Mapping
from datetime import datetime

import msgspec

from services.people.links.between_trusts import is_crossing
from services.people.links.model import RecordKey
from shared.audit.entry import BRIDGE_ACTOR, Entry, Filing
from shared.audit.trail import record
from shared.db.unit_of_work import UnitOfWork
from shared.events import Person, RecordLink


async def record_changes(uow: UnitOfWork, people: Mapping[RecordKey, tuple[Person, Person]], at: datetime) -> None:
    """Audit the differences between each person before and after. Both records list a link, so both trusts get one.

    An operator's decision has an entry of its own, in the operator's trust only.
    """
    entries = []
    for (vpd, person_id), (before, after) in people.items():
        for change, link in _list_changes(before.links, after.links):
            why = f"{link.purpose} link with trust {link.vpd}"
            filing = Filing("records", person_id, f"link {change}", at, msgspec.to_builtins(link))
            entries.append(
                Entry(
                    vpd=vpd, who=BRIDGE_ACTOR, action=f"links: {change}", why=why, person_ids=[person_id], filing=filing
                )
            )
    await record(uow.connection, *entries)


def _list_changes(before: Iterable[RecordLink], after: Iterable[RecordLink]) -> Iterator[tuple[str, RecordLink]]:
    old, new = _index(before), _index(after)
    for key, link in new.items():
        if key not in old or old[key].state != link.state:
            yield "started" if link.state == "active" else "ended", link
        elif old[key] != link:
            yield "dates changed", link
    yield from (("removed", link) for key, link in old.items() if key not in new)


def _index(links: Iterable[RecordLink]) -> dict[tuple[str, str, str, bool], RecordLink]:
    return {(link.vpd, link.person_id, link.purpose, link.is_host): link for link in links if is_crossing(link)}
