"""Checks the active mappings, which may never have passed a draft's checks, and an edit that could not replace them."""

from collections.abc import Sequence
from dataclasses import dataclass

from services.competency.training.mappings.findings import MappingFinding
from services.competency.training.mappings.store import load_active_rows
from services.competency.training.mappings.validation import (
    check_names,
    find_contradictions,
    find_obstacles,
)
from services.competency.training.store.definitions import decode_catalogue
from services.competency.training.translation.catalogue import Catalogue
from services.competency.versioning.store import BRIDGE_YAML
from shared.config import TrustConfig
from shared.config.mappings import MappingSet, mappings_from_json
from shared.db.engine import Connection


@dataclass(frozen=True, slots=True)
class ActiveMappings:
    """A trust's active mappings."""

    vpd: str
    is_from_settings: bool
    catalogue: Catalogue

    def list_unconfirmed(self) -> list[MappingFinding]:
        """Return the differing names that nobody has confirmed."""
        return [finding for finding in check_names(self.catalogue) if finding.needs_confirmation]


async def load_active(connection: Connection, trusts: Sequence[TrustConfig]) -> list[ActiveMappings]:
    """Load these trusts' active mappings with one query."""
    loaded = []
    frameworks = {trust.vpd: trust.base_framework for trust in trusts}
    for row in await load_active_rows(connection, list(frameworks)):
        catalogue = decode_catalogue(row, mappings_from_json(row.content), frameworks[row.vpd])
        loaded.append(ActiveMappings(row.vpd, row.version == BRIDGE_YAML, catalogue))
    return loaded


def count_settings_faults(active: ActiveMappings, configured: MappingSet) -> int:
    """Count the contradictions in ``bridge.yaml``, or the findings that keep an edit of it from taking effect."""
    if not active.is_from_settings:
        return 0
    if configured == active.catalogue.mapping_set:
        return len(find_contradictions(active.catalogue))
    edited = active.catalogue.with_mappings(configured)
    return len(find_obstacles(edited, active.catalogue.mapping_set))
