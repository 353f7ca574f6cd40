"""Loads the requirements and mappings by which a month is counted."""

from datetime import date
from typing import NamedTuple

from services.competency.reporting.compliance.requirement_versions import load_settings, load_version
from services.competency.reporting.month_closing.store.inputs import has_lms_training
from services.competency.reporting.month_closing.store.ledger import load_last_in_force
from services.competency.reporting.month_closing.store.open_months import OpenMonth
from services.competency.training.store.mapping_versions import load_active_mappings, load_mappings
from services.competency.versioning.store import BRIDGE_YAML, MAPPINGS, REQUIREMENTS
from shared.common.clock import find_day_end
from shared.config import BridgeConfig
from shared.config.compliance import ComplianceSettings
from shared.config.mappings import MappingSet, mappings_from_config, mappings_from_json
from shared.db.engine import Connection
from shared.settings import live_trusts


class MonthTerms(NamedTuple):
    """The requirements with their report settings, and the mappings."""

    settings: ComplianceSettings
    mappings: MappingSet
    has_corrected_rules: bool = False


async def load_terms(connection: Connection, config: BridgeConfig, month: OpenMonth, today: date) -> MonthTerms:
    """Return the terms of the month's last day. A count on request has today's mappings, which correct the past too."""
    if month.order is None:
        settings = await _load_past_settings(connection, config, month)
        mappings = await _load_past_mappings(connection, config, month)
        if not month.had_rule_doubt:
            return MonthTerms(settings, mappings)
        corrected = settings.with_requirements(await load_settings(connection, month.vpd, config, today))
        active = await load_active_mappings(connection, month.vpd, config)
        if any(row.settled and row not in mappings.mappings for row in active.mappings):
            mappings = active  # they say what the courses of that day taught
        return MonthTerms(corrected, mappings, corrected.to_json() != settings.to_json())
    if month.order.has_current_rules:
        settings = await load_settings(connection, month.vpd, config, today)
    elif stored := await load_last_in_force(connection, month.vpd, month.day):
        settings = stored.decode_settings()
    else:
        settings = await _load_past_settings(connection, config, month)
    return MonthTerms(settings, await load_active_mappings(connection, month.vpd, config))


async def was_planning(connection: Connection, month: OpenMonth) -> bool:
    """Return whether the trust was in plan mode when the month ended."""
    if not month.is_planning:
        return False
    live_since = await live_trusts.get_start(connection, month.vpd)
    return live_since is None or live_since >= find_day_end(month.day)


async def was_unmapped(connection: Connection, month: OpenMonth, terms: MonthTerms) -> bool:
    """Return whether the LMS had training when the month ended, and none of it could count."""
    if terms.mappings.mappings:
        return False
    return await has_lms_training(connection, month)


async def _load_past_settings(connection: Connection, config: BridgeConfig, month: OpenMonth) -> ComplianceSettings:
    number = await REQUIREMENTS.find_past_version(connection, month.vpd, month.day)
    version = await load_version(connection, month.vpd, config, number)
    if month.settings is None:
        return version
    configured = ComplianceSettings.model_validate(month.settings)
    return configured if number == BRIDGE_YAML else configured.with_requirements(version)


async def _load_past_mappings(connection: Connection, config: BridgeConfig, month: OpenMonth) -> MappingSet:
    number = await MAPPINGS.find_past_version(connection, month.vpd, month.day)
    if number == BRIDGE_YAML and month.mappings is not None:
        return mappings_from_json(month.mappings)
    trust = config.last_said_of(month.vpd)
    return await load_mappings(connection, month.vpd, number, lambda: mappings_from_config(trust))
