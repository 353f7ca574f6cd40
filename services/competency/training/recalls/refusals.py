"""Says why some training cannot be recalled. Opening a recall, its preview and its approval all ask."""

from collections.abc import Sequence
from datetime import date

from services.competency.training.recalls import store
from services.competency.training.recalls.entries import RecallEntry
from services.competency.training.recalls.selection import is_still_mapped
from services.competency.training.store.definitions import load_catalogue
from services.competency.training.store.mapping_versions import load_active_mappings
from shared.config import BridgeConfig
from shared.contracts.training.recalls import Selection
from shared.db.engine import Connection


async def find_refusal(
    connection: Connection,
    config: BridgeConfig,
    vpd: str,
    selection: Selection,
    entries: Sequence[RecallEntry],
    today: date,
) -> str:
    """Return the reason, or nothing if the records can be recalled."""
    is_narrowed = selection.course or selection.basis or selection.file or selection.since
    if selection.competence and not is_narrowed:  # a mapping that is in force would go on making false records
        mappings = await load_active_mappings(connection, vpd, config)
        catalogue = await load_catalogue(connection, vpd, mappings, config.get_framework(vpd))
        if any(is_still_mapped(entry.record, catalogue, today) for entry in entries):
            return "this mapping is still in force. Correct or remove it first, and then recall it"
    approved = await store.load_approved(connection, vpd)
    if all(any(record.includes(entry.record) for record in approved.get(entry.person_id, ())) for entry in entries):
        return "another recall has withdrawn all of this training already, so this one would do nothing"
    return ""
