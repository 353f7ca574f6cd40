"""Shows a trust's settings and where each comes from. Secrets are in files, which are not read."""

import asyncio
from collections.abc import Iterable
from dataclasses import replace
from typing import Final, NamedTuple

from starlette.responses import Response

from services.console.notifications.health import list_failing_recipients
from services.console.notifications.recipients import list_hosting_channels, list_trust_channels
from services.console.web.context import Page, PageRequest
from shared.audit.scope import note_people
from shared.common.person_numbers import Number, NumberKind
from shared.config.effective import HIDDEN, EffectiveSetting, list_effective_settings
from shared.config.hiding import LISTS_OF_PEOPLE
from shared.config.keys import Origin
from shared.contracts.rights import Right
from shared.errors import ConfigurationError
from shared.esr.profile import load_profile

ORIGINS: Final = {
    Origin.BUILT_IN: "Built in",
    Origin.ALL_TRUSTS: "Set for all trusts",
    Origin.TRUST: "Set for this trust",
    Origin.BOTH: "Set for all trusts, and extended for this one",
    Origin.DECISION: "Decided when going live",
}
EXCLUDED_SETTINGS: Final = {"mappings"}
"""Settings that have their own page."""
FLOWS: Final = {"esr_to_lms": "From ESR", "lms_to_esr": "To ESR"}
MODES: Final = {
    "full": "all records",
    "changes": "changes only",
    "request": "request for a full file",
    "confirm": "confirmation of a file",
}


class Row(NamedTuple):
    """A value on the page."""

    name: str
    value: str
    origin: str


async def show(context: PageRequest) -> Response:
    """Show a trust's chosen settings by section, then the defaults and its profile's file kinds."""
    settings = [entry for entry in list_effective_settings(context.trust) if entry.key[0] not in EXCLUDED_SETTINGS]
    chosen = [setting for setting in settings if setting.origin is not Origin.BUILT_IN]
    defaults = [setting for setting in settings if setting.origin is Origin.BUILT_IN and setting.has_value]
    async with context.site.work.reading() as connection:
        failing = await list_failing_recipients(connection, list_trust_channels([context.trust]))
        hosting = await list_failing_recipients(connection, list_hosting_channels(context.site.config.console))
    if context.is_counts_only:
        chosen = [_hide_people(setting) for setting in chosen]
    else:
        filters = filter(None, (context.trust.people.include, context.trust.people.exclude))
        numbers = [number for listed in filters for number in listed.assignment_numbers]
        note_people(Number(NumberKind.ASSIGNMENT, number).owner_id for number in numbers)
    return context.page(
        "oversight/settings.html",
        sections=_group(chosen),
        defaults=_group(defaults),
        kinds=await _file_kinds(context),
        faults=context.settings_faults,
        failing=failing,
        failing_hosting=hosting,
    )


def _hide_people(setting: EffectiveSetting) -> EffectiveSetting:
    return replace(setting, value=HIDDEN) if setting.key[-1] in LISTS_OF_PEOPLE else setting


async def _file_kinds(context: PageRequest) -> list[tuple[str, str, str]]:
    """Return the file kinds in the trust's profile; none if it is unreadable, which is a settings error."""
    try:
        profile = await asyncio.to_thread(load_profile, context.trust.profile)
    except ConfigurationError:
        return []
    kinds = sorted(profile.kinds.values(), key=lambda kind: (kind.flow, kind.code))
    return [(kind.code, FLOWS.get(kind.flow, kind.flow), MODES.get(kind.mode, kind.mode)) for kind in kinds]


def _group(settings: Iterable[EffectiveSetting]) -> dict[str, list[Row]]:
    """Return the rows by section. Those that are in none come first."""
    sections: dict[str, list[Row]] = {"trust": []}
    for setting in settings:
        for name, value in setting.list_rows():
            section, _, inner_name = name.partition(".")
            row = Row(inner_name or name, value, ORIGINS[setting.origin])
            sections.setdefault(section if inner_name else "trust", []).append(row)
    return {section: rows for section, rows in sections.items() if rows}


PAGES: Final = {
    ("GET", "/trusts/{vpd}/settings"): Page(show, Right.SETTINGS),
}
