"""Rechecks every account when a trust's account policy changes.

Accounts are normally checked only after a person event or on a scheduled date, and a changed ``bridge.yaml`` causes
neither. So a fingerprint of the settings is stored and compared at every start.
"""

import hashlib
from datetime import datetime
from typing import Final

import msgspec
from sqlalchemy import select, text
from sqlalchemy.dialects.postgresql import insert
from sqlalchemy.ext.asyncio import AsyncConnection, AsyncEngine

from services.outbound.accounts.link_review import RULES_VERSION, review_links
from services.outbound.accounts.ownership import list_lms_owned
from services.outbound.desired_state import suspension_date
from services.outbound.schema import ACCOUNTS, POLICIES
from shared.config import TrustConfig
from shared.config.accounts import AccountPolicy
from shared.events import Person
from shared.lms.writer_port import Account

_PAGE_SIZE: Final = 5_000


async def apply_changes(engine: AsyncEngine, trust: TrustConfig, now: datetime) -> bool:
    """Requeue all of a trust's accounts if its policy has changed, and return whether it has.

    Also review its links if the matching rules have.
    """
    values = {"fingerprint": _fingerprint(trust), "link_rules": RULES_VERSION}
    async with engine.begin() as connection:
        stored = (await connection.execute(select(POLICIES).where(POLICIES.c.vpd == trust.vpd))).first()
        has_changed = stored is None or stored.fingerprint != values["fingerprint"]
        has_new_rules = stored is None or stored.link_rules < RULES_VERSION
        cursor = "" if has_changed else None
        while cursor is not None:
            cursor = await _requeue_page(connection, trust, cursor)
        if has_new_rules:
            await review_links(connection, trust, now)
        if has_changed or has_new_rules:
            row = insert(POLICIES).values(vpd=trust.vpd, **values)
            await connection.execute(row.on_conflict_do_update(index_elements=["vpd"], set_=values))
    return has_changed


def _fingerprint(trust: TrustConfig) -> str:
    settings = (trust.accounts.model_dump_json(), trust.lms.driver, trust.lms.routes.model_dump_json(), trust.lms.url)
    return hashlib.sha256("\n".join(settings).encode()).hexdigest()


async def _requeue_page(connection: AsyncConnection, trust: TrustConfig, after: str) -> str | None:
    """Requeue a page of accounts in key order. Return the last key, or None when there are no more."""
    query = (
        select(ACCOUNTS.c.person_id, ACCOUNTS.c.person, ACCOUNTS.c.seen)
        .where(ACCOUNTS.c.vpd == trust.vpd, ACCOUNTS.c.person_id > after)
        .order_by(ACCOUNTS.c.person_id)
        .limit(_PAGE_SIZE)
        .with_for_update()
    )
    rows = (await connection.execute(query)).all()
    if not rows:
        return None
    days = [_suspension_day(row.person, trust.accounts) for row in rows]
    values = {"vpd": trust.vpd, "person_id": [row.person_id for row in rows], "closes_on": days}
    owned = [list_lms_owned(trust, msgspec.convert(row.seen, Account | None), is_linked=False) for row in rows]
    await connection.execute(_REQUEUE, values | {"lms_suspends": ["suspended" in parts for parts in owned]})
    return str(rows[-1].person_id)


def _suspension_day(person: dict[str, object], policy: AccountPolicy) -> object:
    return suspension_date(msgspec.convert(person, Person), policy)


_REQUEUE: Final = text(
    "UPDATE outbound.accounts a SET closes_on = t.closes_on, look_on = t.closes_on, dirty = true, jobs_dirty = true, "
    "lms_suspends = t.lms_suspends, refused = '', released = a.released AND t.closes_on IS NOT NULL, "
    "directory_name = '', "
    "matched = CASE WHEN a.matched = 'asked' OR a.matched = 'new' AND a.seen IS NULL AND a.not_before IS NULL "
    "THEN '' ELSE a.matched END "
    "FROM unnest(CAST(:person_id AS text[]), CAST(:closes_on AS date[]), CAST(:lms_suspends AS boolean[])) "
    "AS t(person_id, closes_on, lms_suspends) "
    "WHERE a.vpd = :vpd AND a.person_id = t.person_id"
)
