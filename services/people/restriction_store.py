"""Queries for applied restrictions and the audit of operator actions."""

from collections.abc import Iterable
from datetime import date, datetime
from typing import Any, Final, NamedTuple

import msgspec
from sqlalchemy import Row, select, text, update
from sqlalchemy.dialects.postgresql import insert
from sqlalchemy.ext.asyncio import AsyncConnection

from services.people.derivation.partners import NO_PARTNERS, Partners
from services.people.schema import RESTRICTIONS
from shared.audit.schema import AUDIT
from shared.audit.trail import in_history
from shared.config.people import PeopleSettings


class AppliedRules(NamedTuple):
    """What a trust's row says about deriving its people."""

    settings: PeopleSettings
    partners: Partners
    first_day: date = date.min


async def lock_shared(connection: AsyncConnection, vpds: Iterable[str]) -> dict[str, AppliedRules]:
    """Return each trust's applied restriction and partners, if any, locked against changes until the transaction ends.

    Everyone derived under the old restriction is therefore queued when a new one is applied.
    """
    rows = await connection.execute(_LOCK_SHARED, {"vpds": sorted(set(vpds))})
    return {row.vpd: _parse_rules(row) for row in rows}


def _parse_rules(row: Row[Any]) -> AppliedRules:
    partners = msgspec.convert(row.partners, Partners)
    return AppliedRules(parse_settings(row.content), partners, row.first_day or date.min)


async def apply_first(
    connection: AsyncConnection,
    vpd: str,
    settings: PeopleSettings,
    who: str,
    why: str,
    at: datetime,
    *,
    publish_ni_numbers: bool,
    partners: Partners = NO_PARTNERS,
) -> None:
    """Store a trust's first restriction, NI number setting and partners, unless it already has one."""
    row = insert(RESTRICTIONS).values(
        vpd=vpd,
        content=settings.model_dump(mode="json", exclude_defaults=True),
        who=who,
        why=why,
        at=at,
        first_day=at.date(),
        ni_numbers=publish_ni_numbers,
        partners=msgspec.to_builtins(partners),
    )
    await connection.execute(row.on_conflict_do_nothing())


async def set_publishes_ni_numbers(connection: AsyncConnection, vpd: str, *, enabled: bool) -> bool:
    """Store whether a trust's events include NI numbers. Return whether that changed."""
    return bool((await connection.execute(_SET_NI_NUMBERS, {"vpd": vpd, "ni": enabled})).rowcount)


class DerivationSettings(NamedTuple):
    """The settings under which a trust's people are derived."""

    publishes_ni_numbers: bool
    partners: Partners


async def load_derivation_settings(connection: AsyncConnection) -> dict[str, DerivationSettings]:
    """Return the stored settings of each trust."""
    rows = await connection.execute(select(RESTRICTIONS.c.vpd, RESTRICTIONS.c.ni_numbers, RESTRICTIONS.c.partners))
    return {row.vpd: DerivationSettings(row.ni_numbers, msgspec.convert(row.partners, Partners)) for row in rows}


async def set_partners(connection: AsyncConnection, vpd: str, partners: Partners) -> None:
    """Store a trust's partners, waiting for derivations in progress."""
    content = msgspec.to_builtins(partners)
    await connection.execute(update(RESTRICTIONS).where(RESTRICTIONS.c.vpd == vpd).values(partners=content))


async def get_applied(connection: AsyncConnection, vpd: str) -> Row[Any] | None:
    """Return the applied restriction, with when, by whom and why it was applied."""
    return (await connection.execute(select(RESTRICTIONS).where(RESTRICTIONS.c.vpd == vpd))).first()


async def lock_exclusive(connection: AsyncConnection, vpd: str) -> PeopleSettings:
    """Lock a trust's existing restriction, waiting for derivations in progress, and return it."""
    query = select(RESTRICTIONS.c.content).where(RESTRICTIONS.c.vpd == vpd).with_for_update()
    return parse_settings(await connection.scalar(query))


async def replace_applied(
    connection: AsyncConnection, vpd: str, settings: PeopleSettings, who: str, why: str, at: datetime
) -> None:
    """Replace the applied restriction, and approve what its preview showed. The caller must have locked it."""
    content = settings.model_dump_json(exclude_defaults=True)
    params = {"vpd": vpd, "content": content, "who": who, "why": why, "at": at}
    await connection.execute(_REPLACE, params)


async def save_shown(connection: AsyncConnection, vpd: str, digests: Iterable[str]) -> None:
    """Store whom the preview of the restriction that waits has shown as leaving."""
    await connection.execute(update(RESTRICTIONS).filter_by(vpd=vpd).values(shown=sorted(digests)))


async def forget_approved(connection: AsyncConnection, vpd: str) -> None:
    """Forget whose leaving was approved, unless another approval has yet to be reviewed."""
    await connection.execute(update(RESTRICTIONS).filter_by(vpd=vpd, needs_review=False).values(approved=[]))


async def accept_unmatched(connection: AsyncConnection, vpd: str) -> bool:
    """Record that the values in question are right to match nobody. Return whether there were any."""
    return bool((await connection.execute(_ACCEPT_UNMATCHED, {"vpd": vpd})).rowcount)


async def was_rejected(connection: AsyncConnection, vpd: str, settings: PeopleSettings) -> bool:
    """Whether the latest decision was to reject this restriction."""
    query = select(AUDIT.c.verb, AUDIT.c.details).where(in_history(vpd, "restriction"))
    latest = (await connection.execute(query.order_by(AUDIT.c.id.desc()).limit(1))).first()
    return latest is not None and latest.verb == "reject" and parse_settings(latest.details) == settings


def parse_settings(content: Any) -> PeopleSettings:  # noqa: ANN401 - JSON
    """Parse a stored restriction."""
    return PeopleSettings.model_validate(content)


_LOCK_SHARED: Final = text(
    "SELECT vpd, content, partners, first_day FROM people.restrictions WHERE vpd = ANY(CAST(:vpds AS text[])) "
    "ORDER BY vpd FOR SHARE"
)


_SET_NI_NUMBERS: Final = text("UPDATE people.restrictions SET ni_numbers = :ni WHERE vpd = :vpd AND ni_numbers <> :ni")

_REPLACE: Final = text(
    "UPDATE people.restrictions SET content = CAST(:content AS jsonb), at = :at, who = :who, why = :why, "
    "approved = approved || shown, shown = '[]', needs_review = true, "
    "file_no = GREATEST(file_no, (SELECT max(file_no) FROM people.people "
    "WHERE vpd = :vpd AND person_id NOT LIKE 'N-%')) WHERE vpd = :vpd"
)
"""Complete files are recorded only while a trust has a restriction."""

_ACCEPT_UNMATCHED: Final = text("""
UPDATE people.restrictions SET targets = (
    SELECT jsonb_object_agg(key, replace(value, 'asked', 'vacant')) FROM jsonb_each_text(targets))
WHERE vpd = :vpd AND EXISTS (SELECT FROM jsonb_each_text(targets) WHERE value = 'asked')
""")
