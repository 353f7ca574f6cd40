"""Rechecks every account when a trust's account policy changes.

Accounts are normally checked only after a person event or on a scheduled date, and a changed ``bridge.yaml`` causes
neither. So a fingerprint of the settings is stored and compared at every start.
"""

import hashlib
from dataclasses import replace
from datetime import datetime
from typing import Final

from sqlalchemy import select
from sqlalchemy.dialects.postgresql import insert
from sqlalchemy.ext.asyncio import AsyncConnection, AsyncEngine

from services.outbound.matching.matcher import get_link_settings, review_link
from services.outbound.model.matches import DOUBTFUL_LINK
from services.outbound.store import desired_store, match_store, people_store
from services.outbound.store.schema import POLICIES
from shared.config import TrustConfig


async def apply_policy_changes(engine: AsyncEngine, trust: TrustConfig, now: datetime) -> bool:
    """Requeue all of a trust's accounts if its policy has changed, and return whether it has.

    Also review its links if the matching rules have.
    """
    values = {"fingerprint": _fingerprint(trust), "link_rules": RULES_VERSION}
    async with engine.begin() as connection:
        stored = (await connection.execute(select(POLICIES).where(POLICIES.c.vpd == trust.vpd))).first()
        has_changed = stored is None or stored.fingerprint != values["fingerprint"]
        has_new_rules = stored is None or stored.link_rules < RULES_VERSION
        if has_changed:
            await desired_store.requeue_all(connection, trust)
        if has_new_rules:
            await _review_links(connection, trust, now)
        if has_changed or has_new_rules:
            row = insert(POLICIES).values(vpd=trust.vpd, **values)
            await connection.execute(row.on_conflict_do_update(index_elements=["vpd"], set_=values))
    return has_changed


def _fingerprint(trust: TrustConfig) -> str:
    settings = (trust.accounts.model_dump_json(), trust.lms.driver, trust.lms.routes.model_dump_json(), trust.lms.url)
    return hashlib.sha256("\n".join(settings).encode()).hexdigest()


async def _review_links(connection: AsyncConnection, trust: TrustConfig, now: datetime) -> None:
    """Compare each person with their account as it was before the bridge gave it their details."""
    vpd, settings = trust.vpd, get_link_settings(trust.accounts)
    people = await people_store.lock_rule_links(connection, vpd)
    rows = await people_store.load_everyone(connection, vpd) if people else {}
    for first in range(0, len(people), _REVIEW_PAGE_SIZE):
        matches = await match_store.load_matches(connection, vpd, people[first : first + _REVIEW_PAGE_SIZE])
        doubtful = []
        for match in matches.values():
            row, account = rows[match.person_id], match.candidate(match.lms_id)
            if account and (doubt := review_link(row, account, match.evidence.get(match.lms_id), settings)):
                evidence = {match.lms_id: doubt}
                doubtful.append(replace(match, reason=DOUBTFUL_LINK, candidates=(account,), evidence=evidence))
        await match_store.save_matches(connection, vpd, doubtful, now)


RULES_VERSION: Final = 1
"""Raise it when the rules become stricter."""

_REVIEW_PAGE_SIZE: Final = 2_000
