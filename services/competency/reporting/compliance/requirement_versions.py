"""Loads the requirements of a version, or those that apply on a day."""

from datetime import date

from services.competency.versioning.store import BRIDGE_YAML, REQUIREMENTS
from shared.config import BridgeConfig
from shared.config.compliance import ComplianceSettings
from shared.config.requirements import requirements_from_json
from shared.db.engine import Connection
from shared.errors import DecisionError


async def load_version(connection: Connection, vpd: str, config: BridgeConfig, number: int) -> ComplianceSettings:
    """Return a version's requirements with the report settings of ``bridge.yaml``. Raises DecisionError."""
    trust = config.trust(vpd)
    configured = trust.compliance if trust else ComplianceSettings()
    if number == BRIDGE_YAML:
        return configured
    row = await REQUIREMENTS.get_version(connection, vpd, number)
    if row is None:
        raise DecisionError(f"requirements version {number} does not exist")
    content = requirements_from_json(row.content)
    if content.is_assumed and row.state in ("applied", "scheduled"):  # whoever applied it chose the default subjects
        content = content.model_copy(update={"source": "rules"})
    return configured.with_requirements(content)


async def load_settings(connection: Connection, vpd: str, config: BridgeConfig, day: date) -> ComplianceSettings:
    """Return the settings for a report on ``day``: the active version, or a scheduled one that begins by then."""
    return await load_version(connection, vpd, config, await REQUIREMENTS.find_coming_version(connection, vpd, day))
