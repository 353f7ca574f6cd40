"""Gives each record's own training to the person's other records, and audits what crosses between trusts."""

from collections.abc import Sequence

from services.competency.training.sharing import store
from services.competency.training.store.people import PersonKey
from services.competency.training.translation.acceptance import PersonState
from services.competency.training.translation.shared_exports import TrainingSource, list_exports
from services.competency.training.translation.shared_training import SharedTraining
from shared.audit.entry import Entry
from shared.audit.trail import record
from shared.config import BridgeConfig
from shared.db.unit_of_work import UnitOfWork
from shared.events import RecordLink


async def export_training(
    uow: UnitOfWork, config: BridgeConfig, key: PersonKey, person: PersonState, source: TrainingSource
) -> None:
    """Bring the linked records up to date. Those that are no longer linked lose what they were given."""
    recipients, changed = set[str](), []
    for other in sorted({*person.shared_with, *(link.key for link in person.links.links)}):
        vpd, _, person_id = other.partition("-")
        recipient, link = (vpd, person_id), person.links.find(other)
        earlier = exports = await store.load_shared(uow.connection, recipient, source.key)
        if link is None:
            exports = []
        elif link.state == "active" and _is_agreed(config, key[0], link):
            exports = list_exports(source, link, earlier)
        if exports:
            recipients.add(other)
        if set(exports) != set(earlier):
            await store.replace_shared(uow.connection, recipient, source.key, exports)
            changed.append(recipient)
            if vpd != key[0]:
                await record(uow.connection, *_describe_sharing(key, recipient, _describe_change(earlier, exports)))
    await store.note_updates(uow.connection, changed)
    if recipients != set(person.shared_with):
        await store.save_recipients(uow.connection, key, recipients)


def _is_agreed(config: BridgeConfig, vpd: str, link: RecordLink) -> bool:
    """Check the settings too, so that nothing crosses between the end of an agreement and the events about it."""
    if link.purpose == "duplicate":
        return link.vpd == vpd
    if link.purpose == "shared-site":
        return link.vpd in config.list_partners(vpd, "shared-site")
    return link.vpd in config.list_partners(vpd, "placements", "host" if link.is_host else "employer")


def _describe_change(before: Sequence[SharedTraining], after: Sequence[SharedTraining]) -> str:
    old, new = ({training.element_id: training for training in records} for records in (before, after))
    counts = {
        "new": len(new.keys() - old.keys()),
        "corrected": sum(old[key] != new[key] for key in old.keys() & new.keys()),
        "withdrawn": len(old.keys() - new.keys()),
    }
    return "training records: " + ", ".join(f"{count} {change}" for change, count in counts.items() if count)


def _describe_sharing(source: PersonKey, recipient: PersonKey, change: str) -> list[Entry]:
    sides = ((source, f"shared with trust {recipient[0]}"), (recipient, f"received from trust {source[0]}"))
    return [
        Entry(vpd=vpd, who="agreement", action=f"training: {action}", why=change, person_ids=[person_id])
        for (vpd, person_id), action in sides
    ]
