"""Records each change of a trust's settings in its audit trail, with both values and no secrets.

Each entry keeps all the values as they then were, for the next to be compared with. So a folder, which stores no
settings, and the services record a change in the same way.
"""

import hashlib
from collections.abc import Iterator, Mapping
from datetime import UTC, datetime
from typing import Any, Final

import msgspec
from sqlalchemy import select
from sqlalchemy.ext.asyncio import AsyncConnection

from shared.audit.entry import Entry, Filing
from shared.audit.hashes import get_or_create_staff_key
from shared.audit.schema import AUDIT, STAFF_KEYS
from shared.audit.trail import in_history, record
from shared.common.json_types import Json
from shared.config import TrustConfig
from shared.config.console import EVERY_TRUST, ConsoleSettings
from shared.config.hiding import LISTS_OF_PEOPLE, SECRET_KEY, URL_SECRET
from shared.settings.parts import CONSOLE

ACTOR: Final = "bridge.yaml"
"""Nothing tells the bridge who edited its files."""

_DIGEST_BYTES: Final = 4


async def record_changes(connection: AsyncConnection, parts: Mapping[str, Mapping[str, Any] | None]) -> None:
    """Record how each trust's part differs from the last that was recorded. None stands for a removed trust."""
    console = ConsoleSettings.model_validate(parts.get(CONSOLE) or {})
    for vpd, part in parts.items():
        if vpd == CONSOLE:
            continue
        last = select(AUDIT.c.details).where(in_history(vpd, "settings")).order_by(AUDIT.c.id.desc()).limit(1)
        stored_key = select(STAFF_KEYS.c.key).where(STAFF_KEYS.c.vpd == vpd)
        old, key = (await connection.execute(select(last.scalar_subquery(), stored_key.scalar_subquery()))).one()
        if part is None:
            entry = _build_entry(vpd, "removed", {}, {}, {}) if old else None
        else:
            entry = _compare(vpd, old or {}, part, console, key or await get_or_create_staff_key(connection, vpd))
        if entry:
            await record(connection, entry)


def _compare(vpd: str, old: Json, part: Mapping[str, Any], console: ConsoleSettings, key: bytes) -> Entry | None:
    new = dict(_flatten("", _describe(vpd, part, console, exclude_defaults=False), key))
    chosen = dict(_flatten("", _describe(vpd, part, console, exclude_defaults=True), key))
    before, after = {}, {}
    # A key that is new and has its default came with a release or a section, and nobody chose it.
    for name in old.keys() | chosen.keys():
        was, now = old.get(name), new.get(name)
        if was == now or (not old and _is_list_of_sections(now)):  # the first entry need not list every mapping
            continue
        if _is_list_of_sections(was) or _is_list_of_sections(now):
            was, now = _subtract(was, now), _subtract(now, was)
        before[name], after[name] = was, now
    return _build_entry(vpd, "changed" if old else "first read", before, after, new) if after else None


def _build_entry(vpd: str, verb: str, before: Json, after: Json, values: Json) -> Entry:
    filing = Filing("settings", "", verb, datetime.now(UTC), values)
    return Entry(
        vpd=vpd, who=ACTOR, action=f"settings: {verb}", subject="settings", before=before, after=after, filing=filing
    )


def _describe(vpd: str, part: Mapping[str, Any], console: ConsoleSettings, *, exclude_defaults: bool) -> Json:
    """Return a trust's settings, with those of the console that decide who can see its data."""
    options: Json = {"mode": "json", "by_alias": True, "exclude_defaults": exclude_defaults}
    access = console.model_dump(include={"sign_in", "session"}, **options)
    trusts = (vpd, EVERY_TRUST)
    access["grants"] = [
        grant.model_dump(mode="json", exclude_defaults=True) for grant in console.grants if grant.trust in trusts
    ]
    access["tokens"] = [
        {"name": token.name} | grant.model_dump(mode="json", exclude_defaults=True)
        for token in console.tokens
        for grant in token.grants
        if grant.trust in trusts
    ]
    files = {name: f"text {_digest(text, b'')}" for name, text in part["files"].items()}
    return TrustConfig.model_validate(part["trust"]).model_dump(**options) | {CONSOLE: access, "file": files}


def _flatten(path: str, section: Json, key: bytes) -> Iterator[tuple[str, Any]]:
    for name, value in section.items():
        if isinstance(value, dict):
            yield from _flatten(f"{path}{name}.", value, key)
        else:
            yield path + name, None if value == [] else _hide(name, value, key)


def _hide(name: str, value: Any, key: bytes) -> Any:  # noqa: ANN401 - JSON
    """Replace what must not be shown by a digest, so that its change still is."""
    if value and (name in LISTS_OF_PEOPLE or (isinstance(value, str) and SECRET_KEY.search(name))):
        return f"[hidden {_digest(value, key)}]"
    if isinstance(value, dict):
        return {inner_name: _hide(inner_name, inner, key) for inner_name, inner in value.items()}
    if isinstance(value, list):
        return [_hide(name, item, key) for item in value]
    if isinstance(value, str):
        return URL_SECRET.sub(lambda match: f"[hidden {_digest(match[0], key)}]", value)
    return value


def _digest(value: object, key: bytes) -> str:
    return hashlib.blake2b(msgspec.json.encode(value), key=key, digest_size=_DIGEST_BYTES).hexdigest()


def _is_list_of_sections(value: object) -> bool:
    return isinstance(value, list) and any(isinstance(item, dict) for item in value)


def _subtract(items: list[Any] | None, others: list[Any] | None) -> list[Any] | None:
    return [item for item in items or () if item not in (others or ())] or None
