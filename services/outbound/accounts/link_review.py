"""Checks the links that earlier rules made, once for each trust. It marks the doubtful ones and changes no account."""

from dataclasses import replace
from datetime import datetime
from typing import Final

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.accounts import match_queue, match_store
from services.outbound.accounts.match_store import DOUBTFUL_LINK
from services.outbound.accounts.match_survey import get_link_settings
from services.outbound.accounts.matching import Claimant, review_link
from shared.config import TrustConfig

RULES_VERSION: Final = 1
"""Raise it when the rules become stricter."""

_PAGE_SIZE: Final = 2_000


async def review_links(connection: AsyncConnection, trust: TrustConfig, now: datetime) -> None:
    """Compare each person with their account as it was before the bridge gave it their details."""
    vpd, settings = trust.vpd, get_link_settings(trust.accounts)
    people = list(await connection.scalars(_LOCK_LINKED, {"vpd": vpd}))
    rows = await match_queue.load_everyone(connection, vpd) if people else {}
    for first in range(0, len(people), _PAGE_SIZE):
        doubtful = []
        for match in (await match_store.load_matches(connection, vpd, people[first : first + _PAGE_SIZE])).values():
            row, account = rows[match.person_id], match.candidate(match.lms_id)
            claimant = Claimant("", row.person, row.directory_name)
            if account and (doubt := review_link(claimant, account, match.evidence.get(match.lms_id), settings)):
                evidence = {match.lms_id: doubt}
                doubtful.append(replace(match, reason=DOUBTFUL_LINK, candidates=(account,), evidence=evidence))
        await match_store.save_matches(connection, vpd, doubtful, now)


_LOCK_LINKED: Final = text("""
SELECT person_id FROM outbound.accounts a JOIN outbound.matches m USING (vpd, person_id)
WHERE vpd = :vpd AND (m.state, m.reason) = ('linked', 'all-agree') AND a.handover IS NULL
ORDER BY person_id FOR UPDATE OF a
""")
