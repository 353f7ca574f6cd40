"""Shows a trust's settings from ``bridge.yaml`` and the defaults. Secrets are in files, which are not read."""

import asyncio
from typing import Any, Final

from starlette.responses import Response

from services.console.notifications.health import list_failing_recipients
from services.console.notifications.recipients import list_hosting_channels, list_trust_channels
from services.console.web.context import Page, PageRequest
from shared.audit.scope import note_people
from shared.common.person_numbers import Number, NumberKind
from shared.config.hiding import LISTS_OF_PEOPLE, SECRET_KEY, URL_SECRET
from shared.contracts.rights import Right
from shared.errors import ConfigurationError
from shared.esr.profile import load_profile

HIDDEN: Final = "hidden"
NOT_SET: Final = "not set"

Row = tuple[str, str]


EXCLUDED_SETTINGS: Final = {"mappings"}
"""Settings that have their own page."""
FLOWS: Final = {"esr_to_lms": "From ESR", "lms_to_esr": "To ESR"}
MODES: Final = {
    "full": "all records",
    "changes": "changes only",
    "request": "request for a full file",
    "confirm": "confirmation of a file",
}


async def show(context: PageRequest) -> Response:
    """Show a trust's explicit settings by section, then the defaults and its profile's file kinds."""
    explicit = group_settings(context.trust.model_dump(mode="json", exclude_defaults=True, exclude=EXCLUDED_SETTINGS))
    everything = group_settings(context.trust.model_dump(mode="json", exclude=EXCLUDED_SETTINGS))
    defaults = [
        (name, [row for row in rows if row[1] != NOT_SET and row not in dict(explicit).get(name, ())])
        for name, rows in everything
    ]
    async with context.site.work.reading() as connection:
        failing = await list_failing_recipients(connection, list_trust_channels([context.trust]))
        hosting = await list_failing_recipients(connection, list_hosting_channels(context.site.config.console))
    if context.is_counts_only:
        explicit = [(name, [_hide_people(row) for row in rows]) for name, rows in explicit]
    else:
        filters = filter(None, (context.trust.people.include, context.trust.people.exclude))
        numbers = [number for listed in filters for number in listed.assignment_numbers]
        note_people(Number(NumberKind.ASSIGNMENT, number).owner_id for number in numbers)
    return context.page(
        "oversight/settings.html",
        sections=explicit,
        defaults=[(name, rows) for name, rows in defaults if rows],
        kinds=await _file_kinds(context),
        faults=context.settings_faults,
        failing=failing,
        failing_hosting=hosting,
    )


def _hide_people(row: Row) -> Row:
    path, _ = row
    return (path, HIDDEN) if path.endswith(LISTS_OF_PEOPLE) else row


async def _file_kinds(context: PageRequest) -> list[tuple[str, str, str]]:
    """Return the file kinds in the trust's profile; none if it is unreadable, which is a settings error."""
    try:
        profile = await asyncio.to_thread(load_profile, context.trust.profile)
    except ConfigurationError:
        return []
    kinds = sorted(profile.kinds.values(), key=lambda kind: (kind.flow, kind.code))
    return [(kind.code, FLOWS.get(kind.flow, kind.flow), MODES.get(kind.mode, kind.mode)) for kind in kinds]


def group_settings(config: dict[str, Any]) -> list[tuple[str, list[Row]]]:
    """Return the settings by section, each as a path and a formatted value."""
    scalars = [
        (name, _format_value(name, value)) for name, value in config.items() if not isinstance(value, dict | list)
    ]
    groups = [("trust", scalars)]
    for name, value in config.items():
        if isinstance(value, dict | list):
            groups.append((name, list(_flatten("", value))))
    return [(name, rows) for name, rows in groups if rows]


def _flatten(path: str, value: Any) -> list[Row]:  # noqa: ANN401 - JSON
    rows = []
    if isinstance(value, dict) and value:
        prefix = f"{path}." if path else ""
        for name, inner in value.items():
            rows += _flatten(f"{prefix}{name}", inner)
    elif isinstance(value, list) and any(isinstance(item, dict | list) for item in value):
        for index, inner in enumerate(value, 1):
            rows += _flatten(f"{path} {index}".strip(), inner)
    else:
        name = path.rpartition(".")[2]
        rows.append((path or "entries", _format_value(name, value)))
    return rows


def _format_value(name: str, value: Any) -> str:  # noqa: ANN401 - JSON
    if value in (None, "", [], {}):
        return NOT_SET
    if SECRET_KEY.search(name):
        return HIDDEN
    if isinstance(value, bool):
        return "yes" if value else "no"
    if isinstance(value, list):
        return ", ".join(str(item) for item in value)
    return URL_SECRET.sub("", str(value))


PAGES: Final = {
    ("GET", "/trusts/{vpd}/settings"): Page(show, Right.SETTINGS),
}
