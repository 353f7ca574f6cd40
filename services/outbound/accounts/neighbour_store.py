"""Refuses an operator's link to an account of another trust on the same site.

The sync refuses it too if the site shows whose it is. A driver without the plugin cannot see the plugin's links,
though, and the operator would learn of the refusal only later. An account whose LMS ID is not stored yet is left to the
sync: the bridge created it, so its idnumber shows whose it is.
"""

from collections.abc import Sequence
from typing import Final

from sqlalchemy import text

from services.outbound.accounts.match_decisions import MatchDecision
from shared.config import BridgeConfig
from shared.config.shared_sites import list_same_site
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.errors import DecisionError


async def refuse_neighbours_accounts(
    work: UnitOfWorkFactory, config: BridgeConfig, vpd: str, decisions: Sequence[MatchDecision]
) -> None:
    """Raise DecisionError if a chosen account is another trust's, unless that trust is merging into this one."""
    trust = config.trust(vpd)
    others = list_same_site(config, trust) - set(config.list_partners(vpd, "merger", "new")) if trust else set()
    chosen = {decision.lms_id: decision.person_id for decision in decisions if decision.verdict == "link"}
    if not others or not chosen:
        return
    async with work.reading() as connection:
        owner = (await connection.execute(_OWNER, {"vpds": sorted(others), "lms_ids": sorted(chosen)})).first()
    if owner is not None:
        raise DecisionError(
            f"account {owner.lms_id} belongs to trust {owner.vpd}, so it cannot be linked to person "
            f"{chosen[owner.lms_id]}. If one person works for both trusts, the trusts need a 'shared-site' agreement, "
            "and the two records are then joined with 'esrbridge people same'"
        )


_OWNER: Final = text("""
SELECT vpd, seen->>'lms_id' AS lms_id FROM outbound.accounts
WHERE vpd = ANY(CAST(:vpds AS text[])) AND seen->>'lms_id' = ANY(CAST(:lms_ids AS text[])) AND seen->>'lms_id' <> ''
UNION ALL
SELECT vpd, lms_id FROM outbound.matches
WHERE vpd = ANY(CAST(:vpds AS text[])) AND lms_id = ANY(CAST(:lms_ids AS text[])) AND lms_id <> ''
LIMIT 1
""")
